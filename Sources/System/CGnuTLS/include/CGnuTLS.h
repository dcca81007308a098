/* The C shim for GnuTLS, which provides all of Tandem's cryptography.

   Unless noted otherwise, a function that returns int returns 0 or a negative code for cgnutls_error_text. Identities
   are immutable and may be shared by threads. A session is used by one thread at a time. */
#ifndef CGNUTLS_H
#define CGNUTLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

const char *cgnutls_error_text(int code);

/* --- Primitives ---------- */

#define CGNUTLS_DIGEST_BYTES 32
int cgnutls_sha256(const uint8_t *bytes, size_t count, uint8_t *digest);
int cgnutls_hmac_sha256(const uint8_t *key, size_t key_count, const uint8_t *bytes, size_t count, uint8_t *digest);
/* Writes 16 bytes. */
int cgnutls_md5(const uint8_t *bytes, size_t count, uint8_t *digest);
/* Compares in constant time. */
bool cgnutls_equal(const uint8_t *first, const uint8_t *second, size_t count);
int cgnutls_random(uint8_t *bytes, size_t count);
/* A descriptor of an empty file that exists only in memory, or -1 with errno set. */
int cgnutls_memory_file(void);

/* --- Signatures ---------- */

/* The algorithms of JSON Web Signatures. Each has its own type of key. */
enum cgnutls_algorithm { CGNUTLS_RS256, CGNUTLS_ES256, CGNUTLS_ED25519 };

/* A public key is two byte strings: the modulus and the exponent, or x and y. The second is empty for Ed25519. */
bool cgnutls_key_is_valid(enum cgnutls_algorithm algorithm, const uint8_t *first, size_t first_count,
                          const uint8_t *second, size_t second_count);
/* `signature` is in the format of RFC 7518. Any failure returns false. */
bool cgnutls_key_verifies(enum cgnutls_algorithm algorithm, const uint8_t *first, size_t first_count,
                          const uint8_t *second, size_t second_count, const uint8_t *bytes, size_t count,
                          const uint8_t *signature, size_t signature_count);

/* --- Certificates ---------- */

enum cgnutls_role { CGNUTLS_AUTHORITY, CGNUTLS_SERVER, CGNUTLS_SERVER_AND_CLIENT };

/* Creates a P-256 key and its certificate as PEM strings, which the caller frees, also after a failure. An authority
   signs itself and has a NULL issuer. `names` are host names and IP addresses, separated by spaces. */
int cgnutls_mint(enum cgnutls_role role, const char *subject, const char *names, int64_t not_before, int64_t not_after,
                 const char *issuer_certificate, const char *issuer_key, char **certificate, char **key);

/* A certificate chain with its key. */
typedef struct cgnutls_identity cgnutls_identity;
/* `authorities` are trusted to issue client certificates, and may be NULL. Fails if the key does not match. */
int cgnutls_identity_new(const char *chain, const char *key, const char *authorities, cgnutls_identity **identity);
void cgnutls_identity_free(cgnutls_identity *identity);
/* Whether the certificate is valid for a host name or IP address. */
bool cgnutls_identity_matches(const cgnutls_identity *identity, const char *host);
int64_t cgnutls_identity_activation(const cgnutls_identity *identity);
int64_t cgnutls_identity_expiry(const cgnutls_identity *identity);
/* Whether the certificate has an intact signature by its own key. */
bool cgnutls_identity_is_self_signed(const cgnutls_identity *identity);

/* --- Server sessions ---------- */

#define CGNUTLS_NAME_BYTES 256
/* Finds the server name in the first bytes of a connection. Returns false if the ClientHello is incomplete. The name is
   empty if there is none or the message is malformed. */
bool cgnutls_hello_name(const uint8_t *bytes, size_t count, char name[CGNUTLS_NAME_BYTES]);

typedef struct cgnutls_session cgnutls_session;

enum cgnutls_state {
  CGNUTLS_HANDSHAKING,
  CGNUTLS_OPEN,
  /* The client has finished sending. It may still read. */
  CGNUTLS_ENDED,
  CGNUTLS_FAILED,
};

/* `socket` is non-blocking. It and `identity` must outlive their use by the session. With `client_name`, the client
   must present a trusted certificate for that name. Returns NULL if out of memory. */
cgnutls_session *cgnutls_session_new(const cgnutls_identity *identity, int socket, const char *client_name);
void cgnutls_session_free(cgnutls_session *session);
enum cgnutls_state cgnutls_session_state(const cgnutls_session *session);
/* Whether an authority of `identity` issued the client's certificate. */
bool cgnutls_session_is_trusted(const cgnutls_session *session, const cgnutls_identity *identity);

/* Reads the socket once, continues the handshake, and decrypts every complete record. */
void cgnutls_session_receive(cgnutls_session *session);
/* The decrypted bytes that have not been consumed. */
const uint8_t *cgnutls_session_plaintext(const cgnutls_session *session, size_t *count);
void cgnutls_session_consume(cgnutls_session *session, size_t count);

/* Encrypts all bytes and sends as many as the socket accepts. The rest waits for cgnutls_session_flush. */
void cgnutls_session_send(cgnutls_session *session, const uint8_t *bytes, size_t count);
/* Sends close_notify in the same way. */
void cgnutls_session_finish(cgnutls_session *session);
void cgnutls_session_flush(cgnutls_session *session);
bool cgnutls_session_has_unsent(const cgnutls_session *session);

#endif
