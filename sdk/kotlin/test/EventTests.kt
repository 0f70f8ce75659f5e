package im.rookery.test

import im.rookery.Drained
import im.rookery.Event
import im.rookery.Message
import im.rookery.RookeryException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.SharingStarted
import kotlinx.coroutines.flow.buffer
import kotlinx.coroutines.flow.flowOn
import kotlinx.coroutines.flow.shareIn
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import java.io.IOException
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith

val eventTests: Suite = Suite {
    test("an event whose handler throws comes again, also after a restart") {
        val (bob, config) = recipient("one", "two", "three")
        repeat(2) { _ ->
            val error = assertFailsWith<IOException> { bob.receive { if (it is Message) throw IOException(it.text) } }
            assertEquals("one", error.message)
        }
        bob.close()
        assertEquals("one", open(config).next<Message>().text)
    }

    test("a cancelled handler loses nothing behind a buffer and a broadcast") {
        val (bob) = recipient("one", "two")
        val stalled = CompletableDeferred<Unit>()
        val events = bob.events {
            if (it is Message) {
                stalled.complete(Unit)
                awaitCancellation()
            }
        }
        val receiver = launch { events.buffer().flowOn(Dispatchers.IO).shareIn(this, SharingStarted.Eagerly) }
        stalled.await()
        receiver.cancelAndJoin()
        assertEquals("one", bob.next<Message>().text)
    }

    test("first acks its event and no later one") {
        val (bob, config) = recipient("one", "two", "three")
        assertEquals("one", bob.next<Message>().text)
        bob.close()
        assertEquals("two", open(config).next<Message>().text)
    }

    test("a handler can close the client, and its event comes again") {
        val (bob, config) = recipient("one", "two")
        bob.receive { if (it is Message) bob.close() }
        assertEquals("one", open(config).next<Message>().text)
    }

    test("a second receiver is refused") {
        val client = open(account())
        launch(start = CoroutineStart.UNDISPATCHED) { client.receive { awaitCancellation() } }
        assertFailsWith<IllegalStateException> { client.next<Event>() }
    }

    test("a receiver waits for a cancelled one, and gets its event") {
        val (bob) = recipient("one", "two")
        val handling = CompletableDeferred<Unit>()
        val finish = CompletableDeferred<Unit>()
        val old = launch {
            bob.receive {
                if (it is Message) {
                    handling.complete(Unit)
                    withContext(NonCancellable) { finish.await() }
                    awaitCancellation()
                }
            }
        }
        handling.await()
        old.cancel()
        val next = async(start = CoroutineStart.UNDISPATCHED) { bob.next<Message>().text to finish.isCompleted }
        finish.complete(Unit)
        assertEquals("one" to true, next.await())
    }

    test("the receiver learns why the client has stopped") {
        val (phone, config) = recipient()
        phone.next<Drained>()
        open(config.copy(store = "")).unlink(phone.status().me.device)
        assertFailsWith<RookeryException.Unlinked> { phone.receive {} }
    }
}
