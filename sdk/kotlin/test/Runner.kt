package im.rookery.test

import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.coroutines.withTimeoutOrNull
import java.io.File
import kotlin.system.exitProcess
import kotlin.time.Duration.Companion.minutes
import kotlin.time.measureTimedValue

/** Named tests. JUnit does not come with the compiler. */
class Suite(define: Suite.() -> Unit) {
    val tests: MutableList<Pair<String, suspend Fixture.() -> Unit>> = mutableListOf()

    init {
        define()
    }

    fun test(name: String, body: suspend Fixture.() -> Unit) {
        tests += name to body
    }
}

/** Takes the server's binary and a part of the tests' names. It writes into the working directory. */
fun main(args: Array<String>) {
    val suites = listOf(valueTests, callTests, eventTests, tokenTests, botTests, packageTests)
    val tests = suites.flatMap { it.tests }.filter { args[1] in it.first }
    check(tests.isNotEmpty()) { "no test's name contains ${args[1]}" }
    val url = startNode(args[0])
    val failures = tests.count { (name, body) ->
        val (result, time) = measureTimedValue {
            runCatching { runBlocking { withTimeout(2.minutes) { Fixture(url, this).execute(body) } } }
        }
        println("--- ${if (result.isSuccess) "PASS" else "FAIL"}: $name (${time.inWholeMilliseconds} ms)")
        result.onFailure { it.printStackTrace(System.out) }.isFailure
    }
    exitProcess(if (failures == 0) 0 else 1)
}

private fun startNode(binary: String): String {
    val flags = "serve --data data --listen 127.0.0.1:0 --admin 127.0.0.1:0 --shards 2 --rate-login 1000/1000" +
        " --registration open"
    val log = File("node.log")
    val node = ProcessBuilder(listOf(binary) + flags.split(" ")).redirectErrorStream(true).redirectOutput(log).start()
    Runtime.getRuntime().addShutdownHook(Thread { node.destroyForcibly().waitFor() })
    fun url(): String? = Regex("""REST +(\S+)/v1""").find(log.readText())?.groupValues?.last()
    runBlocking { withTimeoutOrNull(2.minutes) { until { url() != null || !node.isAlive } } }
    return checkNotNull(url()) { "the node did not start: ${log.readText()}" }
}
