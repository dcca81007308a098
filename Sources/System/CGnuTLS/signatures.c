#include "internal.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>

#define P256_BYTES 32

static gnutls_datum_t datum(const uint8_t *bytes, size_t count) {
  return (gnutls_datum_t){(unsigned char *)bytes, (unsigned)count};
}

/* DER requires the shortest form of an integer. */
static gnutls_datum_t integer(const uint8_t *bytes, size_t count) {
  while (count > 1 && bytes[0] == 0) {
    bytes++;
    count--;
  }
  return datum(bytes, count);
}

static int import(gnutls_pubkey_t key, enum cgnutls_algorithm algorithm, gnutls_datum_t first, gnutls_datum_t second) {
  switch (algorithm) {
  case CGNUTLS_RS256:
    return gnutls_pubkey_import_rsa_raw(key, &first, &second);
  case CGNUTLS_ES256:
    return gnutls_pubkey_import_ecc_raw(key, GNUTLS_ECC_CURVE_SECP256R1, &first, &second);
  case CGNUTLS_ED25519:
    return gnutls_pubkey_import_ecc_raw(key, GNUTLS_ECC_CURVE_ED25519, &first, NULL);
  }
  return GNUTLS_E_INVALID_REQUEST;
}

/* A JWS has the two numbers side by side, and GnuTLS expects them in DER. */
static int verify_es256(gnutls_pubkey_t key, gnutls_datum_t content, gnutls_datum_t signature) {
  if (signature.size != 2 * P256_BYTES) return GNUTLS_E_PK_SIG_VERIFY_FAILED;
  gnutls_datum_t r = integer(signature.data, P256_BYTES);
  gnutls_datum_t s = integer(signature.data + P256_BYTES, P256_BYTES);
  gnutls_datum_t encoded = {NULL, 0};
  int code = gnutls_encode_rs_value(&encoded, &r, &s);
  TRY(gnutls_pubkey_verify_data2(key, GNUTLS_SIGN_ECDSA_SHA256, 0, &content, &encoded));
  gnutls_free(encoded.data);
  return code;
}

static int verify(gnutls_pubkey_t key, enum cgnutls_algorithm algorithm, gnutls_datum_t content,
                  gnutls_datum_t signature) {
  switch (algorithm) {
  case CGNUTLS_RS256:
    return gnutls_pubkey_verify_data2(key, GNUTLS_SIGN_RSA_SHA256, 0, &content, &signature);
  case CGNUTLS_ES256:
    return verify_es256(key, content, signature);
  case CGNUTLS_ED25519:
    return gnutls_pubkey_verify_data2(key, GNUTLS_SIGN_EDDSA_ED25519, 0, &content, &signature);
  }
  return GNUTLS_E_INVALID_REQUEST;
}

bool cgnutls_key_is_valid(enum cgnutls_algorithm algorithm, const uint8_t *first, size_t first_count,
                          const uint8_t *second, size_t second_count) {
  gnutls_pubkey_t key;
  if (gnutls_pubkey_init(&key) < 0) return false;
  int code = import(key, algorithm, datum(first, first_count), datum(second, second_count));
  TRY(gnutls_pubkey_verify_params(key));
  gnutls_pubkey_deinit(key);
  return code >= 0;
}

bool cgnutls_key_verifies(enum cgnutls_algorithm algorithm, const uint8_t *first, size_t first_count,
                          const uint8_t *second, size_t second_count, const uint8_t *bytes, size_t count,
                          const uint8_t *signature, size_t signature_count) {
  gnutls_pubkey_t key;
  if (signature_count == 0 || gnutls_pubkey_init(&key) < 0) return false;
  int code = import(key, algorithm, datum(first, first_count), datum(second, second_count));
  TRY(verify(key, algorithm, datum(bytes, count), datum(signature, signature_count)));
  gnutls_pubkey_deinit(key);
  return code >= 0;
}
