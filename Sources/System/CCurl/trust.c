/* Finds the system's CA certificates. A distribution's libcurl knows where they are. The one in Tandem's archive runs
   on every distribution, so its built-in paths don't exist. */
#include "internal.h"

#include <stdlib.h>
#include <unistd.h>

static const char *const BUNDLES[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch, Gentoo, NixOS */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL, Amazon Linux */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* Azure Linux, Photon OS */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",
    NULL,
};

/* Directories in which each certificate is named by its hash. Some RHEL versions have the second without such names. */
static const char *const DIRECTORIES[] = {"/etc/pki/ca-trust/extracted/pem/directory-hash", "/etc/ssl/certs", NULL};

static bool exists(const char *path) { return path && access(path, F_OK) == 0; }

/* If no path exists, this returns the first one, so that libcurl's error names a usual place. */
static const char *find(const char *variable, const char *const *paths) {
  const char *chosen = getenv(variable);
  if (chosen && *chosen) return chosen;
  for (const char *const *path = paths; *path; path++) {
    if (exists(*path)) return *path;
  }
  return paths[0];
}

bool ccurl_trust_system_bundle(CURL *easy) {
  const char *built_in = curl_version_info(CURLVERSION_NOW)->cainfo;
  /* Without a built-in path, libcurl uses the default of its TLS library. */
  if (!built_in || exists(built_in)) return true;
  return curl_easy_setopt(easy, CURLOPT_CAINFO, find("SSL_CERT_FILE", BUNDLES)) == CURLE_OK;
}

bool ccurl_trust_system_directory(CURL *easy) {
  if (exists(curl_version_info(CURLVERSION_NOW)->capath)) return true;
  return curl_easy_setopt(easy, CURLOPT_CAPATH, find("SSL_CERT_DIR", DIRECTORIES)) == CURLE_OK;
}
