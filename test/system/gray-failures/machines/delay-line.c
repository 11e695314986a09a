// Usage: delay-line TAP TAP MS. Passes frames between two TAP devices, each MS milliseconds late.
// It stands in for netem, which the kernels of small virtual machines lack.

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define CAPACITY 4096

static struct frame { long due_ms; int target, length; char bytes[1600]; } ring[CAPACITY];

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int open_tap(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
  strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  int tap = open("/dev/net/tun", O_RDWR);
  if (ioctl(tap, TUNSETIFF, &request) == 0) return tap;
  perror(name);
  exit(1);
}

int main(int count, char **args) {
  if (count != 4) return 2;
  struct pollfd taps[] = {{open_tap(args[1]), POLLIN}, {open_tap(args[2]), POLLIN}};
  for (unsigned long sent = 0, received = 0;;) {
    struct frame *oldest = &ring[sent % CAPACITY];
    long wait_ms = oldest->due_ms - now_ms();
    if (sent < received && (wait_ms <= 0 || received - sent > CAPACITY - 2)) {
      if (write(oldest->target, oldest->bytes, oldest->length) < 0) return 1;
      sent++;
      continue;
    }
    poll(taps, 2, sent < received ? wait_ms : -1);
    for (int side = 0; side < 2; side++) {
      if (!taps[side].revents) continue;
      struct frame *frame = &ring[received++ % CAPACITY];
      frame->length = read(taps[side].fd, frame->bytes, sizeof frame->bytes);
      if (frame->length < 0) return 1;
      frame->target = taps[1 - side].fd;
      frame->due_ms = now_ms() + atoi(args[3]);
    }
  }
}
