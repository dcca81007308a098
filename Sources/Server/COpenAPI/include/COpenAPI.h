/* Embeds openapi.yaml in the program. SwiftPM's embedInCode generates an array literal, which the compiler would
   type-check for several seconds after every change to SharedAPI. */
#ifndef COPENAPI_H
#define COPENAPI_H

/* The document, as NUL-terminated UTF-8. */
const unsigned char *copenapi_document(void);

#endif
