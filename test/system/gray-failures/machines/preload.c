// A library for LD_PRELOAD that changes a process's fsyncs, file reads and wall clock while it runs.
// It maps the file that MACHINE_CONDITION names, and machines.ts writes that file.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct condition { int sync_delay_ms, syncs_hang, reads_hang, clock_offset_seconds; };

static const struct condition healthy;
static const volatile struct condition *condition = &healthy;

// The C library's function of that name.
#define REAL(name) ({ static typeof(name) *real; real ? real : (real = dlsym(RTLD_NEXT, #name)); })

__attribute__((constructor)) static void map_condition(void) {
  int file = open(getenv("MACHINE_CONDITION"), O_RDONLY);
  condition = mmap(NULL, sizeof healthy, PROT_READ, MAP_SHARED, file, 0);
  if (condition == MAP_FAILED) abort();
  close(file);
}

static void delay_sync(void) {
  while (condition->syncs_hang) usleep(10000);
  if (condition->sync_delay_ms) usleep(condition->sync_delay_ms * 1000);
}

int fsync(int file) {
  delay_sync();
  return REAL(fsync)(file);
}

int fdatasync(int file) {
  delay_sync();
  return REAL(fdatasync)(file);
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t position) {
  if (fcntl(file, F_GETFL) & O_DSYNC) delay_sync();
  return REAL(pwrite64)(file, bytes, length, position);
}

ssize_t pread64(int file, void *into, size_t length, off64_t position) {
  while (condition->reads_hang) usleep(10000);
  return REAL(pread64)(file, into, length, position);
}

// While reads hang, the next two report an empty page cache, so that every read goes to the disk.
ssize_t preadv2(int file, const struct iovec *into, int count, off_t position, int flags) {
  if (!condition->reads_hang) return REAL(preadv2)(file, into, count, position, flags);
  errno = EAGAIN;
  return -1;
}

int mincore(void *address, size_t length, unsigned char *pages) {
  if (!condition->reads_hang) return REAL(mincore)(address, length, pages);
  memset(pages, 0, (length + getpagesize() - 1) / getpagesize());
  return 0;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  int result = REAL(clock_gettime)(clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += condition->clock_offset_seconds;
  return result;
}

int gettimeofday(struct timeval *now, void *zone) {
  int result = REAL(gettimeofday)(now, zone);
  now->tv_sec += condition->clock_offset_seconds;
  return result;
}

time_t time(time_t *into) {
  time_t now = REAL(time)(NULL) + condition->clock_offset_seconds;
  if (into) *into = now;
  return now;
}
