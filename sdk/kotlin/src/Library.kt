package im.rookery

import java.io.IOException
import java.nio.file.Files
import java.nio.file.Path

/** The functions of librookery, reached through jni/rookery_jni.c. */
internal object Library {
    private val platform: String = run {
        val os = System.getProperty("os.name").orEmpty().lowercase().replace("mac os x", "darwin")
        os + "-" + System.getProperty("os.arch").orEmpty().replace("amd64", "x86_64")
    }
    private val isAndroid: Boolean = System.getProperty("java.vm.name") == "Dalvik"

    // A failure is kept, so that no second copy of a library is ever loaded.
    private val loaded: Result<Unit> by lazy { runCatching { load() } }

    /** Loads the library at first use, which blocks. */
    fun ensureLoaded(): Unit = loaded.getOrThrow()

    fun open(config: Any): Long = asInt(answer(nativeOpen(cString(writeJson(config)))))

    fun call(handle: Long, request: Fields): Any? = answer(nativeCall(handle, cString(writeJson(request))))

    /** Blocks until there are items or the handle is closed. */
    fun next(handle: Long): List<JsonObject> = asList(answer(nativeNext(handle)), ::asJson)

    fun close(handle: Long): Any? = answer(nativeClose(handle))

    private fun cString(text: String): ByteArray = text.toByteArray() + 0

    private fun answer(json: ByteArray): Any? = resultOf(asJson(readJson(json.decodeToString())))

    private fun load() {
        try {
            if (!withBundled("rookery_jni", System::load)) System.loadLibrary("rookery_jni")
        } catch (e: UnsatisfiedLinkError) {
            throw UnsatisfiedLinkError("Cannot load librookery_jni for $platform: ${e.message}. See \"The native library\" in the README.")
        }
        val path = System.getenv("ROOKERY_LIBRARY")
        if (!path.isNullOrEmpty()) {
            link(path)
        } else if (!withBundled("rookery", ::link)) {
            link(System.mapLibraryName("rookery"))
        }
    }

    private fun link(path: String) {
        val error = nativeLoad(cString(path)).decodeToString()
        if (error != "") throw UnsatisfiedLinkError("Cannot load librookery: $error. Set ROOKERY_LIBRARY to its path.")
    }

    /** Gives [load] a private, temporary copy of a library in the jar. Returns false if the jar has none for this platform. */
    private fun withBundled(name: String, load: (String) -> Unit): Boolean {
        if (isAndroid) return false // it calls itself Linux, but has another C library
        val fileName = System.mapLibraryName(name)
        val resource = javaClass.getResource("/im/rookery/$platform/$fileName") ?: return false
        var directory: Path? = null
        try {
            directory = Files.createTempDirectory("rookery").toAbsolutePath()
            val file = directory.resolve(fileName)
            resource.openStream().use { Files.copy(it, file) }
            load(file.toString())
        } catch (e: IOException) {
            throw UnsatisfiedLinkError("cannot unpack $fileName into java.io.tmpdir, which must be a writable folder: $e")
        } finally {
            directory?.toFile()?.deleteRecursively()
        }
        return true
    }

    private external fun nativeLoad(path: ByteArray): ByteArray

    private external fun nativeOpen(config: ByteArray): ByteArray

    private external fun nativeCall(handle: Long, request: ByteArray): ByteArray

    private external fun nativeNext(handle: Long): ByteArray

    private external fun nativeClose(handle: Long): ByteArray
}

/** Returns the result in one of the library's answers, or throws its error. */
internal fun resultOf(answer: JsonObject): Any? {
    if ("error" in answer) throw asFailure(answer["error"]).toException()
    return answer["result"]
}
