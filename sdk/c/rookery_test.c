// Checks what only a C host can do to the library: null pointers, its own threads, poll and fork.
#include "rookery.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static void check(int ok, const char *what) {
  if (!ok) {
    fprintf(stderr, "--- FAIL: %s\n", what);
    exit(1);
  }
}

static void expect(char *answer, const char *part) {
  check(strstr(answer, part) != NULL, answer);
  rookery_free(answer);
}

static void *wait_for_close(void *unused) {
  expect(rookery_next(1, -1), "\"closed\"");
  return unused;
}

int main(void) {
  alarm(120);
  rookery_free(NULL);
  expect(rookery_open(NULL), "the JSON is empty");
  expect(rookery_call(0, "{}"), "not from rookery_open");
  expect(rookery_open("{\"url\":\"\xff\"}"), "not UTF-8");
  expect(rookery_open("{\"url\":\"\"}"), "{\"result\":1}");
  expect(rookery_call(1, NULL), "the JSON is empty");

  struct pollfd items = {.events = POLLIN};
  char *answer = rookery_call(1, "{\"call\":\"descriptor\"}");
  check(sscanf(answer, "{\"result\":%d}", &items.fd) == 1, answer);
  rookery_free(answer);
  expect(rookery_call(1, "{\"call\":\"connect\",\"id\":7}"), "null");
  while (poll(&items, 1, -1) != 1) continue;
  expect(rookery_next(1, 0), "{\"id\":7,\"error\"");
  check(poll(&items, 1, 0) <= 0, "the descriptor is readable without items");

  int status;
  pid_t child = fork();
  if (child == 0) {
    expect(rookery_next(1, 0), "\"forked\"");
    _exit(0);
  }
  check(waitpid(child, &status, 0) == child && status == 0, "the forked child failed");

  pthread_t threads[16];
  for (int i = 0; i < 16; i++) check(pthread_create(&threads[i], NULL, wait_for_close, NULL) == 0, "no thread");
  expect(rookery_next(1, 20), "[]");
  expect(rookery_close(1), "null");
  for (int i = 0; i < 16; i++) pthread_join(threads[i], NULL);
  expect(rookery_close(1), "\"closed\"");
  return 0;
}
