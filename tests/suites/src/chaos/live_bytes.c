// Loaded into gc-daemon with LD_PRELOAD. Appends the number of allocated bytes to $LIVE_BYTES_FILE each second.

#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void *report(void *file) {
    for (;;) {
        struct mallinfo2 heap = mallinfo2();
        fprintf(file, "%zu\n", heap.uordblks + heap.hblkhd);
        fflush(file);
        sleep(1);
    }
    return NULL;
}

__attribute__((constructor)) static void start(void) {
    const char *path = getenv("LIVE_BYTES_FILE");
    FILE *file = path ? fopen(path, "ae") : NULL;
    pthread_t thread;
    if (file) {
        pthread_create(&thread, NULL, report, file);
    }
}
