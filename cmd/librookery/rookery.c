// The public functions. A forked child has none of the Go runtime's threads, and would hang in Go code.
#include <stdlib.h>
#include <string.h>

#include "_cgo_export.h"

static int forked;

#ifdef _WIN32
#define PUBLIC __declspec(dllexport)
#else
#include <pthread.h>

#include "../../sdk/c/rookery.h"
#define PUBLIC __attribute__((visibility("default")))

static void mark_forked(void) { forked = 1; }

__attribute__((constructor)) static void watch_forks(void) { pthread_atfork(NULL, NULL, mark_forked); }
#endif

static char *fork_error(void) {
  return strdup("{\"error\":{\"code\":\"failed_precondition\",\"reason\":\"forked\","
                "\"message\":\"librookery was loaded before this process was forked; load it after the fork\"}}");
}

PUBLIC char *rookery_open(const char *config_json) { return forked ? fork_error() : goRookeryOpen((char *)config_json); }

PUBLIC char *rookery_call(int64_t handle, const char *request_json) {
  return forked ? fork_error() : goRookeryCall(handle, (char *)request_json);
}

PUBLIC char *rookery_next(int64_t handle, int32_t timeout_ms) { return forked ? fork_error() : goRookeryNext(handle, timeout_ms); }

PUBLIC char *rookery_close(int64_t handle) { return forked ? fork_error() : goRookeryClose(handle); }

PUBLIC void rookery_free(char *string) { free(string); }
