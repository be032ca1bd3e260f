#define _GNU_SOURCE
#include "process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static int prepare(posix_spawn_file_actions_t *actions, posix_spawnattr_t *attributes, const char *directory, int output) {
    sigset_t all, none;
    sigfillset(&all);
    sigemptyset(&none);
    int error = posix_spawn_file_actions_addopen(actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (error == 0) error = posix_spawn_file_actions_adddup2(actions, output, STDOUT_FILENO);
    if (error == 0) error = posix_spawn_file_actions_adddup2(actions, output, STDERR_FILENO);
    if (error == 0) error = posix_spawn_file_actions_addclosefrom_np(actions, STDERR_FILENO + 1);
    if (error == 0) error = posix_spawn_file_actions_addchdir_np(actions, directory);
    if (error == 0) error = posix_spawnattr_setsigdefault(attributes, &all);
    if (error == 0) error = posix_spawnattr_setsigmask(attributes, &none);
    if (error == 0) {
        error = posix_spawnattr_setflags(attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    }
    return error;
}

int quorate_spawn(const char *program, char *const arguments[], char *const environment[], const char *directory,
                  int output, int *pid) {
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int error = posix_spawn_file_actions_init(&actions);
    if (error != 0) return error;
    error = posix_spawnattr_init(&attributes);
    if (error == 0) {
        error = prepare(&actions, &attributes, directory, output);
        if (error == 0) error = posix_spawn(pid, program, &actions, &attributes, arguments, environment);
        posix_spawnattr_destroy(&attributes);
    }
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

// Runs between fork and exec, so it makes only system calls. It returns if one of them fails.
static void become(const char *program, const char *parent, const char *name, char *const arguments[],
                   char *const environment[], const char *directory, int output, int *report, unsigned user, unsigned group,
                   const unsigned *groups, int count) {
    struct sigaction standard = {.sa_handler = SIG_DFL};
    for (int number = 1; number < NSIG; number++) sigaction(number, &standard, NULL);
    int moved = fcntl(*report, F_DUPFD_CLOEXEC, 4);
    if (moved < 0) return;
    *report = moved;
    if (dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0) return;
    int input = open("/dev/null", O_RDONLY);
    if (input < 0 || dup2(input, STDIN_FILENO) < 0 || dup3(*report, 3, O_CLOEXEC) < 0) return;
    *report = 3;
    closefrom(4);
    int place = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (setsid() < 0 || chdir(directory) != 0) return;
    if (syscall(SYS_setgroups, count, groups) != 0 || syscall(SYS_setresgid, group, group, group) != 0 ||
        syscall(SYS_setresuid, user, user, user) != 0) {
        return;
    }
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execve(program, arguments, environment);
    if (errno == EACCES && place >= 0) syscall(SYS_execveat, place, name, arguments, environment, 0);
}

int quorate_spawn_as(const char *program, char *const arguments[], char *const environment[], const char *directory,
                     int output, unsigned user, unsigned group, const unsigned *groups, int count, int *pid) {
    const char *slash = strrchr(program, '/');
    if (slash == NULL) return EINVAL;
    char parent[4096];
    snprintf(parent, sizeof parent, "%.*s/", (int)(slash - program), program);
    // The child writes its error number here. A successful exec closes it instead.
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return errno;
    // No handler of this program may run in the child.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int child = fork();
    if (child == 0) {
        become(program, parent, slash + 1, arguments, environment, directory, output, &ends[1], user, group, groups, count);
        int failure = errno;
        _exit(write(ends[1], &failure, sizeof failure) < 0 ? 126 : 127);
    }
    int error = child < 0 ? errno : 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    close(ends[1]);
    if (child > 0) {
        while (read(ends[0], &error, sizeof error) < 0 && errno == EINTR) {}
        while (error != 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) {}
    }
    close(ends[0]);
    *pid = child;
    return error;
}

// Everything is done through one descriptor, because the user may rename what is in the tree meanwhile.
static int hand_over(int parent, const char *name, unsigned user, unsigned group, int must_own, int depth) {
    int file = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0) return errno == ENOENT ? 0 : errno;
    struct stat info;
    int error = fstat(file, &info) == 0 ? 0 : errno;
    int applies = error == 0 && (!must_own || info.st_uid == user) && depth < 8;
    if (applies && S_ISDIR(info.st_mode)) {
        int listing = openat(file, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        DIR *entries = listing < 0 ? NULL : fdopendir(listing);
        if (entries == NULL) {
            error = errno;
            if (listing >= 0) close(listing);
        } else {
            for (struct dirent *entry; error == 0 && (entry = readdir(entries)) != NULL;) {
                if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
                error = hand_over(file, entry->d_name, user, group, 0, depth + 1);
            }
            closedir(entries);
        }
    }
    if (applies && error == 0 && info.st_uid == 0 && (S_ISDIR(info.st_mode) || (S_ISREG(info.st_mode) && info.st_nlink == 1))) {
        if (fchownat(file, "", user, group, AT_EMPTY_PATH) != 0) error = errno;
    }
    close(file);
    return error;
}

int quorate_hand_over(const char *path, unsigned user, unsigned group, int must_own) {
    return hand_over(AT_FDCWD, path, user, group, must_own, 0);
}

int quorate_process_open(int pid) {
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

int quorate_process_signal(int descriptor, int signal) {
    return syscall(SYS_pidfd_send_signal, descriptor, signal, NULL, 0) == 0 ? 0 : errno;
}

int quorate_memory_file(void) {
    return memfd_create("output", MFD_CLOEXEC);
}
