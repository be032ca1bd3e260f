#ifndef QUORATE_PASSWORD_H
#define QUORATE_PASSWORD_H

#include <stddef.h>

/// The bcrypt hash of a password of any bytes, of which the first 72 count. `setting` is "$2b$", two digits of cost, "$" and 22
/// characters of salt; `hash` takes 60 characters and a zero. Returns 0, or an error number (`EINVAL` for another setting).
int quorate_bcrypt(const char *password, size_t count, const char *setting, char hash[61]);

#endif
