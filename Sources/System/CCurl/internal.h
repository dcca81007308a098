/* Shared by the C files of this target only. */
#ifndef CCURL_INTERNAL_H
#define CCURL_INTERNAL_H

#include "CCurl.h"

#include <curl/curl.h>

_Static_assert(LIBCURL_VERSION_NUM >= CCURL_VERSION_MIN_NUMBER,
               "Tandem needs libcurl " CCURL_VERSION_MIN " or newer. See 'Older systems' in its docs/CONTRIBUTING.md.");

/* What CURLOPT_CONNECT_TO reads while a handle runs. */
struct ccurl_direction {
  struct curl_slist node;
  /* Enough for any DNS name. */
  char text[272];
};

struct ccurl_transfer {
  CURL *easy;
  void *owner;
  /* The arguments of ccurl_engine_add. */
  ccurl_engine *engine;
  long pool;
  ccurl_callbacks callbacks;
  /* One block: the nodes of the header list, then the bytes they point to. */
  struct curl_slist *fields;
  size_t fields_capacity;
  struct ccurl_direction direction;
  int segment_bytes_max;
  bool repeatable;
  /* libcurl was about to resend a request that is not repeatable. */
  bool repetition_refused;
  bool was_resent;
  /* The number of attempts: one more than the redirects followed, unless libcurl resends a request. */
  long attempts;
  /* CURLINFO_REQUEST_SIZE when the current attempt began. */
  long sent_before_attempt;
  char error[CURL_ERROR_SIZE];
};

/* Options every handle has: no proxies, no signals, http and https only. */
void ccurl_set_common_options(CURL *easy);

/* Makes a handle connect to this address without resolving the host. NULL uses the URL's host. */
void ccurl_direct(CURL *easy, struct ccurl_direction *direction, const char *address);

/* These return false if out of memory. Without `tls`, a handle trusts the system's CAs. */
bool ccurl_set_tls(CURL *easy, const ccurl_tls *tls);
bool ccurl_trust_system_bundle(CURL *easy);
bool ccurl_trust_system_directory(CURL *easy);

enum ccurl_tls_failure ccurl_tls_failure_of(const struct ccurl_transfer *transfer, CURLcode code);

/* Adds a new socket to the pool of the transfer that opened it. Returns false if out of memory. */
bool ccurl_engine_adopt(const struct ccurl_transfer *transfer, curl_socket_t socket);

/* Translates libcurl's code. */
void ccurl_transfer_result(struct ccurl_transfer *transfer, CURLcode code, ccurl_result *result);

#endif
