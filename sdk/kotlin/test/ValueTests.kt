package im.rookery.test

import im.rookery.Config
import im.rookery.CustomContent
import im.rookery.Failure
import im.rookery.Kind
import im.rookery.Media
import im.rookery.MediaContent
import im.rookery.Message
import im.rookery.Protection
import im.rookery.RawContent
import im.rookery.RookeryException
import im.rookery.UnknownContent
import im.rookery.UnknownEvent
import im.rookery.asEvent
import im.rookery.readJson
import im.rookery.toException
import im.rookery.writeJson
import java.io.File
import kotlin.test.assertContains
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertIs

val valueTests: Suite = Suite {
    test("a newer library's events, contents, fields, values and codes are tolerated") {
        assertEquals("poll", assertIs<UnknownEvent>(asEvent(readJson("""{"type":"poll"}"""))).type)
        val json = """{"type":"message", "new":[{}], "protection":"quantum", "content":{"type":"poll"}, "clock":9007199254740993}"""
        val message = assertIs<Message>(asEvent(readJson(json)))
        assertEquals(Protection.UNKNOWN, message.protection)
        assertEquals(9007199254740993, message.clock)
        assertEquals("""{"type":"poll"}""", writeJson(assertIs<UnknownContent>(message.content)))
        assertIs<RookeryException.Unknown>(Failure("new_code", "text").toException())
    }

    test("secrets are not printed") {
        assertFalse("secret" in Config(url, password = "secret", invite = "secret").toString())
        assertFalse("77" in MediaContent(Kind.IMAGE, Media("id", "hash", key = byteArrayOf(77))).toString())
    }

    test("bytes are compared by value") {
        assertEquals(2, listOf<Byte>(1, 1, 2).map { RawContent(Kind.TEXT, byteArrayOf(it)) }.toSet().size)
    }

    test("data that is not JSON is refused with the cause") {
        val cycle = mutableListOf<Any>().apply { add(this) }
        for ((value, cause) in listOf(cycle to "nested", Double.NaN to "finite", File("x") to "java.io.File", mapOf(1 to 2) to "keys")) {
            val error = assertFailsWith<RookeryException.InvalidArgument> { writeJson(CustomContent("t", mapOf("v" to value))) }
            assertContains(error.failure.message, cause)
        }
    }
}
