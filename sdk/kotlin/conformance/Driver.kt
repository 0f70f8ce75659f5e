// The driver of sdk/conformance. It borrows the SDK's internal JSON code for its own lines, and otherwise uses the public API.
package im.rookery.conformance

import im.rookery.Client
import im.rookery.Config
import im.rookery.Event
import im.rookery.JsonObject
import im.rookery.Kind
import im.rookery.MediaContent
import im.rookery.Message
import im.rookery.Protection
import im.rookery.RookeryException
import im.rookery.Settled
import im.rookery.asDuration
import im.rookery.asJson
import im.rookery.asList
import im.rookery.asString
import im.rookery.readJson
import im.rookery.writeJson
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import java.io.File
import java.util.concurrent.atomic.AtomicBoolean
import kotlin.time.Duration.Companion.seconds

suspend fun main(): Unit = coroutineScope {
    val commands = System.`in`.bufferedReader().lineSequence().map { asJson(readJson(it)) }.iterator()
    val options = commands.next()
    if (options["do"] == "run") return@coroutineScope runBot(options)
    val client = try {
        open(options)
    } catch (e: RookeryException) {
        return@coroutineScope printError(e)
    }
    client.use { _ ->
        printLine("ok" to emptyMap<String, Any>())
        val receiver = launch { receive(client, options["stallOn"]) }
        for (command in commands) {
            try {
                printLine("ok" to mapOf("id" to perform(client, command)))
            } catch (e: RookeryException) {
                printError(e)
            }
        }
        receiver.cancelAndJoin()
    }
}

private fun configOf(options: JsonObject): Config = Config(
    asString(options["url"]),
    user = asString(options["user"]),
    password = asString(options["password"]),
    store = asString(options["store"]),
    encrypt = options["encrypt"] == true,
    allowPlaintext = options["allowPlaintext"] == true,
    maxBackoff = 1.seconds,
)

private suspend fun runBot(options: JsonObject) {
    printLine("ok" to emptyMap<String, Any>())
    val hasHung = AtomicBoolean()
    Client.run(configOf(options), timeout = options["timeoutMs"]?.let(::asDuration)) { message ->
        val text = message.text ?: return@run
        check((options["downFile"] as String?)?.let(::File)?.exists() != true) { "the database is down" }
        if (text == "profile") message.client.profile(message.sender.user)
        handle(message.client, message.event, stallOn = null)
        if (text == "hang" && !hasHung.getAndSet(true)) {
            runCatching { awaitCancellation() }
            System.err.println("the handler is cancelled")
            withContext(NonCancellable) { awaitCancellation() }
        }
        when (text) {
            "stream" -> message.reply(flowOf("echo", ": ", "stream"))
            "empty" -> message.reply(flowOf<String>())
            else -> message.reply("echo: $text")
        }
        check(text != options["failOn"]) { "the handler fails on purpose" }
    }
}

private suspend fun open(options: JsonObject): Client {
    val config = configOf(options)
    val tokenFile = options["tokenFile"] as String? ?: return Client.open(config)
    if (options["issuer"] == true) return Client.open(config, issuerToken = { File(tokenFile).readText() })
    return Client.open(config, tokenSource = { File(tokenFile).readText() })
}

private suspend fun receive(client: Client, stallOn: Any?) {
    try {
        client.receive { handle(client, it, stallOn) }
    } catch (e: RookeryException) {
        System.err.println(e)
        printLine("event" to "stopped", "reason" to e.failure.reason)
    }
}

private suspend fun perform(client: Client, command: JsonObject): String? {
    fun field(name: String): String = command[name] as String
    when (field("do")) {
        "send" -> return client.send(field("to"), field("text")).id

        "queue" -> return client.queue(field("to"), field("text"))

        "sendFile" -> {
            val kind = if (command["photo"] == true) null else Kind.DOCUMENT
            return client.send(field("to"), client.upload(path = field("path"), kind = kind)).id
        }

        "createGroup" -> {
            val members = asList(command["members"], ::asString)
            return client.createGroup(field("name"), members, encrypted = command["encrypted"] == true).group.id
        }

        "remove" -> client.removeMessage(field("to"), field("id"))

        "logout" -> client.logout(discard = command["discard"] == true)

        "close" -> client.close()

        else -> error("unknown command ${field("do")}")
    }
    return null
}

private suspend fun handle(client: Client, event: Event, stallOn: Any?) {
    if (event is Settled) printLine("event" to "settled", "id" to event.id, "error" to event.error?.code)
    if (event !is Message) return
    printLine(
        "event" to "message",
        "id" to event.id,
        "from" to event.sender.user,
        "conversation" to event.conversation,
        "encrypted" to (event.protection == Protection.ENCRYPTED),
        "text" to event.text,
        "file" to (event.content as? MediaContent)?.media?.let { mapOf("name" to it.name, "data" to client.readMedia(it)) },
    )
    if (stallOn != null && event.text == stallOn) awaitCancellation()
}

private fun printError(e: RookeryException) {
    System.err.println(e)
    printLine("error" to e.failure.code, "reason" to e.failure.reason)
}

private fun printLine(vararg fields: Pair<String, Any?>) {
    System.out.write((writeJson(fields.toMap()) + "\n").toByteArray())
    System.out.flush()
}
