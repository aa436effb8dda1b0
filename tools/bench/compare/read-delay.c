// A library for LD_PRELOAD. It delays each read of a table that reaches the disk, on whichever thread reads.
// Reads from the page cache are not delayed. READ_DELAY_FILE names a file that holds a `struct control`.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <err.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

// Shared with the benchmark, which changes the delay while the stores run.
static struct control {
  _Atomic uint32_t delay_us;
  _Atomic uint32_t delayed_reads;
} *control;
static ssize_t (*system_pread)(int, void *, size_t, off64_t);

__attribute__((constructor)) static void initialize(void) {
  system_pread = dlsym(RTLD_NEXT, "pread64");
  const char *path = getenv("READ_DELAY_FILE");
  if (path == NULL) errx(1, "READ_DELAY_FILE is not set");
  int fd = open(path, O_RDWR);
  control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (control == MAP_FAILED) err(1, "cannot map %s", path);
  close(fd);
}

// A probe with RWF_NOWAIT would start the read itself, and could then find the page cached.
static long sectors_read_by_thread(void) {
  struct rusage usage;
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_inblock;
}

static bool is_table(int fd) {
  char link[32], path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  // The name of a deleted file has a suffix.
  return readlink(link, path, sizeof path - 1) > 0 && fnmatch("*.table*", path, 0) == 0;
}

ssize_t pread64(int fd, void *into, size_t bytes, off64_t offset) {
  uint32_t delay_us = control->delay_us;
  if (delay_us == 0) return system_pread(fd, into, bytes, offset);
  long before = sectors_read_by_thread();
  ssize_t result = system_pread(fd, into, bytes, offset);
  if (result > 0 && sectors_read_by_thread() > before && is_table(fd)) {
    control->delayed_reads++;
    usleep(delay_us);
  }
  return result;
}
