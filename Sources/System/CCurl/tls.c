/* TLS options, and the classification of TLS errors. */
#include "internal.h"

#include <string.h>

static bool set_authorities(CURL *easy, const ccurl_tls *tls) {
  if (!tls || !tls->authorities) return ccurl_trust_system_bundle(easy);
  if (curl_easy_setopt(easy, CURLOPT_CAINFO, tls->authorities) != CURLE_OK) return false;
  /* Otherwise libcurl keeps the file's contents for a day, and misses a rotation. */
  curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
  /* libcurl reads only one file, so the system's CAs must come from their directory. */
  if (tls->trusts_system) return ccurl_trust_system_directory(easy);
  /* Otherwise libcurl also trusts that directory, and spends about 40 ms per connection loading it. */
  curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
  return true;
}

bool ccurl_set_tls(CURL *easy, const ccurl_tls *tls) {
  if (!set_authorities(easy, tls)) return false;
  if (!tls) return true;
  return curl_easy_setopt(easy, CURLOPT_SSLCERT, tls->certificate) == CURLE_OK &&
         curl_easy_setopt(easy, CURLOPT_SSLKEY, tls->key) == CURLE_OK;
}

/* libcurl 7 with GnuTLS has one message for all invalid chains, and reports the reason only as these status bits. */
enum { GNUTLS_INVALID = 1 << 1, GNUTLS_NOT_ACTIVATED = 1 << 9, GNUTLS_EXPIRED = 1 << 10 };

static enum ccurl_tls_failure verification_failure(const struct ccurl_transfer *transfer) {
  if (strstr(transfer->error, "subject name")) return CCURL_TLS_WRONG_NAME;
  long status = 0;
  curl_easy_getinfo(transfer->easy, CURLINFO_SSL_VERIFYRESULT, &status);
  bool is_outdated = status == (GNUTLS_INVALID | GNUTLS_EXPIRED) || status == (GNUTLS_INVALID | GNUTLS_NOT_ACTIVATED) ||
                     strstr(transfer->error, "has expired") || strstr(transfer->error, "not yet valid");
  return is_outdated ? CCURL_TLS_EXPIRED : CCURL_TLS_UNTRUSTED;
}

/* libcurl uses the same codes for a lost connection, so only the messages of GnuTLS and OpenSSL tell these apart. */
static enum ccurl_tls_failure protocol_failure(const char *message, bool is_handshake) {
  if (strstr(message, " alert ")) return CCURL_TLS_REJECTED;
  bool is_other_protocol = strstr(message, "unexpected TLS packet") || strstr(message, "wrong version number") ||
                           strstr(message, "packet length too long");
  return is_handshake && is_other_protocol ? CCURL_TLS_NOT_TLS : CCURL_TLS_NONE;
}

enum ccurl_tls_failure ccurl_tls_failure_of(const struct ccurl_transfer *transfer, CURLcode code) {
  switch (code) {
    case CURLE_PEER_FAILED_VERIFICATION:
      return verification_failure(transfer);
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CERTPROBLEM:
      return CCURL_TLS_UNREADABLE_FILE;
    case CURLE_SSL_CONNECT_ERROR:
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
      if (strstr(transfer->error, "error reading X.509")) return CCURL_TLS_UNREADABLE_FILE;
      return protocol_failure(transfer->error, code == CURLE_SSL_CONNECT_ERROR);
    default:
      return CCURL_TLS_NONE;
  }
}
