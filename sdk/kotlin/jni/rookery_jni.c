/* The native methods of Library.kt.
 *
 * Strings cross as arrays of UTF-8, because JNI's own encoding differs for emoji.
 * Each array from Kotlin ends with a NUL. A NULL result leaves an exception pending. */
#include <dlfcn.h>
#include <jni.h>
#include <string.h>

#include "rookery.h"

#define METHOD(name) JNIEXPORT jbyteArray JNICALL Java_im_rookery_Library_##name
#define FIND(name) (library.name = dlsym(file, "rookery_" #name))

static struct {
    __typeof__(rookery_open) *open;
    __typeof__(rookery_call) *call;
    __typeof__(rookery_next) *next;
    __typeof__(rookery_close) *close;
    __typeof__(rookery_free) *free;
} library;

static jbyteArray copy(JNIEnv *env, const char *text) {
    size_t size = strlen(text);
    jbyteArray array = (*env)->NewByteArray(env, size > INT32_MAX ? -1 : (jsize)size); /* -1 throws */
    if (array) (*env)->SetByteArrayRegion(env, array, 0, (jsize)size, (const jbyte *)text);
    return array;
}

static jbyteArray take(JNIEnv *env, char *answer) {
    jbyteArray array = copy(env, answer);
    library.free(answer);
    return array;
}

/* Returns the loader's error, which is empty on success. */
METHOD(nativeLoad)(JNIEnv *env, jobject self, jbyteArray path) {
    jbyte *text = (*env)->GetByteArrayElements(env, path, NULL);
    if (!text) return NULL;
    void *file = dlopen((const char *)text, RTLD_NOW | RTLD_LOCAL);
    int found = file && FIND(open) && FIND(call) && FIND(next) && FIND(close) && FIND(free);
    jbyteArray error = copy(env, found ? "" : dlerror());
    (*env)->ReleaseByteArrayElements(env, path, text, JNI_ABORT);
    return error;
}

METHOD(nativeOpen)(JNIEnv *env, jobject self, jbyteArray config) {
    jbyte *text = (*env)->GetByteArrayElements(env, config, NULL);
    if (!text) return NULL;
    char *answer = library.open((const char *)text);
    (*env)->ReleaseByteArrayElements(env, config, text, JNI_ABORT);
    return take(env, answer);
}

METHOD(nativeCall)(JNIEnv *env, jobject self, jlong handle, jbyteArray request) {
    jbyte *text = (*env)->GetByteArrayElements(env, request, NULL);
    if (!text) return NULL;
    char *answer = library.call(handle, (const char *)text);
    (*env)->ReleaseByteArrayElements(env, request, text, JNI_ABORT);
    return take(env, answer);
}

METHOD(nativeNext)(JNIEnv *env, jobject self, jlong handle) {
    return take(env, library.next(handle, -1));
}

METHOD(nativeClose)(JNIEnv *env, jobject self, jlong handle) {
    return take(env, library.close(handle));
}
