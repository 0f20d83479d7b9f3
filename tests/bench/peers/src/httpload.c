// httpload: requests over a Unix socket, by several clients at once, each of which sends its next when the last one is answered.
// usage: httpload SOCKET CLIENTS < lines of "METHOD PATH [BODY]"
// prints JSON: how many, per second, how many were refused and what the first of those heard, and ms of each request
#define _GNU_SOURCE
#include "common.h"
#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { MAX_ANSWER = 1 << 16 };

typedef struct {
  int fd, length;
  uint64_t began;
  char answer[MAX_ANSWER];
} Client;

static char **lines;
static double *took;
static long count, next, done, refused;
static char why[512];

static void read_lines(void) {
  char *line = NULL;
  size_t size = 0;
  ssize_t n;
  while ((n = getline(&line, &size, stdin)) > 0) {
    lines = realloc(lines, (count + 1) * sizeof *lines);
    line[n - 1] = 0;
    lines[count++] = strdup(line);
  }
  took = calloc(count, sizeof *took);
}

static void ask(Client *c) {
  char request[8192], method[16], path[1024];
  int at = 0;
  if (next == count)
    return;
  if (sscanf(lines[next], "%15s %1023s %n", method, path, &at) < 2)
    die("input lines must be METHOD PATH [BODY]");
  const char *body = lines[next++] + at;
  int n = snprintf(request, sizeof request, "%s %s HTTP/1.1\r\nHost: node\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s", method, path, strlen(body), body);
  c->length = 0;
  c->began = now();
  if (write(c->fd, request, n) != n)
    die("write");
}

// Whether all of an answer is there: as long as its header says, or up to its last chunk.
static int whole(Client *c) {
  c->answer[c->length] = 0;
  char *body = strstr(c->answer, "\r\n\r\n");
  if (!body)
    return 0;
  char *length = strcasestr(c->answer, "\r\nContent-Length:");
  if (length && length < body)
    return c->answer + c->length >= body + 4 + atoi(length + 17);
  return !strncmp(c->answer + 9, "204", 3) || (c->length > 5 && !strcmp(c->answer + c->length - 5, "0\r\n\r\n"));
}

static void answered(Client *c) {
  took[done++] = (now() - c->began) / 1e6;
  int is_error = c->answer[9] != '2' || (strstr(c->answer, "\"Err\":\"") && !strstr(c->answer, "\"Err\":\"\""));
  if (is_error && !refused++)
    snprintf(why, sizeof why, "%.500s", c->answer);
  ask(c);
}

int main(int argc, char **argv) {
  if (argc != 3)
    return fprintf(stderr, "httpload SOCKET CLIENTS < requests\n"), 2;
  int clients = atoi(argv[2]), poll = epoll_create1(0);
  struct sockaddr_un to = { .sun_family = AF_UNIX };
  snprintf(to.sun_path, sizeof to.sun_path, "%s", argv[1]);
  read_lines();
  Client *all = calloc(clients, sizeof *all);
  for (Client *c = all; c < all + clients; c++) {
    c->fd = socket(AF_UNIX, SOCK_STREAM, 0);
    if (connect(c->fd, (void *) &to, sizeof to))
      die(argv[1]);
    struct epoll_event e = { .events = EPOLLIN, .data.ptr = c };
    epoll_ctl(poll, EPOLL_CTL_ADD, c->fd, &e);
  }

  uint64_t began = now();
  for (Client *c = all; c < all + clients; c++)
    ask(c);
  while (done < count) {
    struct epoll_event events[64];
    int n = epoll_wait(poll, events, 64, 120000);
    if (n == 0 || (n < 0 && errno != EINTR))
      die("no response");
    for (int i = 0; i < n; i++) {
      Client *c = events[i].data.ptr;
      int got = read(c->fd, c->answer + c->length, MAX_ANSWER - 1 - c->length);
      if (got <= 0)
        die("connection closed");
      c->length += got;
      if (whole(c))
        answered(c);
    }
  }

  double seconds = (now() - began) / 1e9;
  for (char *p = why; *p; p++)
    if (*p < ' ' || *p == '"' || *p == '\\')
      *p = ' ';
  printf("{\"n\": %ld, \"per_s\": %.1f, \"refused\": %ld, \"why\": \"%s\", \"ms\": [", count, count / seconds, refused, why);
  for (long i = 0; i < done; i++)
    printf("%s%.3f", i ? ", " : "", took[i]);
  printf("]}\n");
  return refused > 0;
}
