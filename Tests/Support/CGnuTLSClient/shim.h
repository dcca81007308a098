/* GnuTLS for the test client, which needs more control than libcurl gives. */
#include <gnutls/gnutls.h>
