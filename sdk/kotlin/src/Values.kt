package im.rookery

import java.time.Instant
import java.util.Base64
import kotlin.time.Duration
import kotlin.time.Duration.Companion.milliseconds

// The conversions of the schema's built-in types, on which the generated ones build. An absent value reads as zero.

/** Builds a JSON object, without the fields that have no value. */
internal class Fields {
    val map: MutableMap<String, Any> = LinkedHashMap()

    fun with(name: String, value: Any?): Fields = apply { if (value != null) map[name] = value }

    fun unlessEmpty(name: String, value: Any): Fields = when (value) {
        false, 0L, "", emptyList<Any>() -> this
        is ByteArray if value.isEmpty() -> this
        else -> with(name, value)
    }
}

internal fun encodeScalar(v: Any): Any = when (v) {
    is ByteArray -> Base64.getEncoder().encodeToString(v)
    is Instant -> runCatching { v.toEpochMilli() }.getOrElse { invalid("the time $v is out of range") }
    is Duration -> v.inWholeMilliseconds
    else -> invalid("a ${v.javaClass.name} cannot be written as JSON")
}

internal fun invalid(message: String): Nothing = throw Failure("invalid_argument", message).toException()

internal fun asString(v: Any?): String = (v as String?).orEmpty()

internal fun asBool(v: Any?): Boolean = v == true

internal fun asInt(v: Any?): Long = v as Long? ?: 0

internal fun asFloat(v: Any?): Double = (v as Number?)?.toDouble() ?: 0.0

internal fun asBytes(v: Any?): ByteArray = Base64.getDecoder().decode(asString(v))

internal fun asTime(v: Any?): Instant = Instant.ofEpochMilli(asInt(v))

internal fun asDuration(v: Any?): Duration = asInt(v).milliseconds

@Suppress("UNCHECKED_CAST") // readJson makes no other keys
internal fun asJson(v: Any?): JsonObject = (v as JsonObject?).orEmpty()

internal fun <T> asList(v: Any?, element: (Any?) -> T): List<T> = (v as List<*>?).orEmpty().map(element)
