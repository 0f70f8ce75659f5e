package im.rookery

/** A JSON object. Its values are null, [Boolean], [Long], [Double], [String], [List] and [Map]. Any finite [Number] can be sent. */
public typealias JsonObject = Map<String, Any?>

private const val MAX_DEPTH = 200

internal fun writeJson(value: Any?): String = buildString { appendJson(value, 0) }

private fun StringBuilder.appendJson(value: Any?, depth: Int) {
    if (depth > MAX_DEPTH) invalid("the request is nested more than $MAX_DEPTH deep, or contains itself")
    when (value) {
        null, is Boolean -> append(value.toString())

        is Number -> if (value.toDouble().isFinite()) append(value) else invalid("$value is not a finite number")

        is String -> appendQuoted(value)

        is Collection<*> -> appendAll('[', value, ']') { appendJson(it, depth + 1) }

        is Map<*, *> -> appendAll('{', value.entries, '}') {
            appendQuoted(it.key as? String ?: invalid("the keys of a JSON object must be strings"))
            append(':').appendJson(it.value, depth + 1)
        }

        is Fields -> appendJson(value.map, depth)

        else -> appendJson(encode(value), depth)
    }
}

private inline fun <T> StringBuilder.appendAll(open: Char, items: Collection<T>, close: Char, write: (T) -> Unit) {
    append(open)
    items.forEachIndexed { i, item ->
        if (i > 0) append(',')
        write(item)
    }
    append(close)
}

// Surrogates are escaped so that half of an emoji becomes U+FFFD, and not a question mark.
private fun StringBuilder.appendQuoted(text: String) {
    append('"')
    for (c in text) {
        if (c < ' ' || c == '"' || c == '\\' || c.isSurrogate()) append("\\u").append(c.code.toString(16).padStart(4, '0')) else append(c)
    }
    append('"')
}

/** Parses JSON that is known to be valid, as the library's is. The JVM and Android have no parser in common. */
internal fun readJson(text: String): Any? = JsonReader(text).value()

private class JsonReader(private val text: String) {
    private var at = 0

    fun value(): Any? = when {
        accept('"') -> string()
        accept('[') -> buildList { while (!accept(']')) add(value()) }
        accept('{') -> buildMap { while (!accept('}')) put(value() as String, value()) }
        else -> literal()
    }

    private fun accept(c: Char): Boolean {
        while (text[at] in " \t\r\n,:") at++
        return (text[at] == c).also { if (it) at++ }
    }

    private fun literal(): Any? {
        val start = at
        while (at < text.length && text[at] !in " \t\r\n,]}") at++
        val word = text.substring(start, at)
        return if (word == "null") null else word.toBooleanStrictOrNull() ?: word.toLongOrNull() ?: word.toDouble()
    }

    private fun string(): String = buildString {
        while (true) {
            val start = at
            while (text[at] != '"' && text[at] != '\\') at++
            append(text, start, at)
            if (text[at++] == '"') break
            append(escape())
        }
    }

    private fun escape(): Char = when (val c = text[at++]) {
        'b' -> '\b'
        'f' -> '\u000c'
        'n' -> '\n'
        'r' -> '\r'
        't' -> '\t'
        'u' -> text.substring(at, at + 4).toInt(16).toChar().also { at += 4 }
        else -> c
    }
}
