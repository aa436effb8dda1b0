// Usage: page-cache lock|drop DIRECTORY
//
// Once a second, locks the state files below DIRECTORY in the page cache, or drops their pages. State files are
// Flotilla's tables and etcd's database. Prints "ready" after the first pass, and runs until a signal ends it.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { FILES_MAX = 32768, OPEN_DIRECTORIES_MAX = 16 };

// A mapping keeps its inode allocated, so no other file can get the same number.
static struct mapping {
  ino_t inode;
  off_t bytes;
  void *address;
  bool is_seen;
} mappings[FILES_MAX];
static int mapping_count;
static bool is_locking;

static void lock(int fd, const char *path, const struct stat *file) {
  struct mapping *found = mappings;
  while (found < mappings + mapping_count && found->inode != file->st_ino) found++;
  if (found == mappings + mapping_count) {
    if (mapping_count++ == FILES_MAX) errx(1, "cannot lock more than %d files", FILES_MAX);
    *found = (struct mapping){.inode = file->st_ino};
  }
  found->is_seen = true;
  if (found->bytes == file->st_size) return;
  found->address = found->bytes == 0 ? mmap(NULL, file->st_size, PROT_READ, MAP_SHARED, fd, 0)
                                     : mremap(found->address, found->bytes, file->st_size, MREMAP_MAYMOVE);
  found->bytes = file->st_size;
  if (found->address == MAP_FAILED || mlock(found->address, found->bytes) != 0)
    err(1, "cannot lock %s in memory (run as root, or raise ulimit -l)", path);
}

static void unmap_deleted_files(void) {
  for (int at = mapping_count - 1; at >= 0; at--) {
    if (!mappings[at].is_seen) {
      munmap(mappings[at].address, mappings[at].bytes);
      mappings[at] = mappings[--mapping_count];
    }
    mappings[at].is_seen = false;
  }
}

static int visit(const char *path, const struct stat *file, int type) {
  if (type != FTW_F || file->st_size == 0) return 0;
  if (fnmatch("*.table", path, 0) != 0 && fnmatch("*/snap/db", path, 0) != 0) return 0;
  int fd = open(path, O_RDONLY);
  // A merge may have deleted the table.
  if (fd < 0) return errno == ENOENT ? 0 : -1;
  if (is_locking) lock(fd, path, file);
  else if ((errno = posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED)) != 0) err(1, "cannot drop %s", path);
  return close(fd);
}

int main(int count, char **arguments) {
  if (count != 3) errx(1, "usage: page-cache lock|drop DIRECTORY");
  is_locking = strcmp(arguments[1], "lock") == 0;
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  for (bool is_first = true;; is_first = false) {
    if (ftw(arguments[2], visit, OPEN_DIRECTORIES_MAX) != 0) err(1, "cannot read %s", arguments[2]);
    unmap_deleted_files();
    if (is_first) dprintf(STDOUT_FILENO, "ready\n");
    sleep(1);
  }
}
