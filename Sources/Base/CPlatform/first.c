#define _GNU_SOURCE
#include "first.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stddef.h>
#include <string.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

/// Seconds that others have to end in order once the child has. Whoever stops a container waits for about ten in all.
static const unsigned patience = 5;

static const int passed_on[] = {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2};
static const size_t passed_on_count = sizeof passed_on / sizeof *passed_on;

static volatile sig_atomic_t child = 0;
/// The last signal that came: before there was a child, and to know afterwards whether it ended as it was told.
static volatile sig_atomic_t last_signal = 0;

static void pass_on(int signal, siginfo_t *info, void *context) {
    (void)context;
    last_signal = signal;
    // What a terminal sends, all of its processes get.
    if (child <= 0 || info->si_code == SI_KERNEL) return;
    int saved = errno;
    kill((pid_t)child, signal);
    errno = saved;
}

static void stop_waiting(int signal) {
    (void)signal;
}

static void handle_signals(int are_handled) {
    struct sigaction action;
    memset(&action, 0, sizeof action);
    sigemptyset(&action.sa_mask);
    action.sa_flags = SA_SIGINFO;
    action.sa_sigaction = pass_on;
    if (!are_handled) {
        action.sa_flags = 0;
        action.sa_handler = SIG_DFL;
    }
    for (size_t index = 0; index < passed_on_count; index += 1) sigaction(passed_on[index], &action, NULL);
}

/// Takes the arguments out of this process's command line. By that members are found, and the member is the child.
static void hide_arguments(char *const arguments[]) {
    size_t first = strlen(program_invocation_name) + 1, all = 0;
    for (size_t index = 0; arguments[index] != NULL; index += 1) all += strlen(arguments[index]) + 1;
    if (all > first) memset(program_invocation_name + first, 0, all - first);
}

/// Ends what is left of the container, which the kernel would kill with this process.
static void end_others(void) {
    struct sigaction action;
    memset(&action, 0, sizeof action);
    sigemptyset(&action.sa_mask);
    action.sa_handler = stop_waiting;
    sigaction(SIGALRM, &action, NULL);
    if (kill(-1, SIGTERM) != 0) return;
    alarm(patience);
    while (waitpid(-1, NULL, 0) > 0) {}
    alarm(0);
}

int quorate_be_first(char *const arguments[], char *const environment[], int *status) {
    char program[PATH_MAX];
    handle_signals(1);
    // Were it ignored, as whoever started this may have left it, no child's end could be known.
    signal(SIGCHLD, SIG_DFL);
    // By its own name: it is what `ps` shows.
    ssize_t length = readlink("/proc/self/exe", program, sizeof program - 1);
    int error = length < 0 ? errno : 0;
    pid_t pid = 0;
    if (error == 0) {
        program[length] = 0;
        error = posix_spawn(&pid, program, NULL, NULL, arguments, environment);
    }
    if (error != 0) {
        handle_signals(0);
        return error;
    }
    child = pid;
    if (last_signal != 0) kill(pid, last_signal);
    hide_arguments(arguments);

    int ending = 0;
    while (waitpid(-1, &ending, 0) != pid) {}
    child = 0;
    end_others();
    if (WIFEXITED(ending)) {
        *status = WEXITSTATUS(ending);
    } else {
        // Told to end before it had begun, it did so in order.
        int signal = WTERMSIG(ending);
        *status = signal == last_signal && (signal == SIGTERM || signal == SIGINT) ? 0 : 128 + signal;
    }
    return 0;
}
