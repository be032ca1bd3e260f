#ifndef QUORATE_FIRST_H
#define QUORATE_FIRST_H

/// For the first process of a container, whose duties are not those of a program: starts this program once more, as its child,
/// with the same arguments and environment, and until that ends passes signals on to it and reaps orphans. Then tells what else
/// runs to end, and waits for that for some seconds.
///
/// Returns 0 and the status to exit with, or an error number when the child could not be started.
int quorate_be_first(char *const arguments[], char *const environment[], int *status);

#endif
