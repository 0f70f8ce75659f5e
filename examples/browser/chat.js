// A whole Rookery client for the browser, without a library or a build.
// This browser's device, cursor and outbox are in localStorage. An app that keeps its messages needs IndexedDB.
export class Chat {
  told = new Set() // on this connection: ids without an answer
  held = new Set() // on this connection: users with a retryable error
  wait = 500
  notBefore = 0

  constructor(server, show) {
    this.server = server.replace(/\/$/, '')
    this.home = this.url = this.server.replace('http', 'ws') + '/v1/ws'
    this.show = show
  }

  // outbox: the sends in the order made, each until its sent. seen: the last messages shown.
  // stored: the last seq that we have; it has 64 bits, so it stays text.
  get state() { return { outbox: [], seen: [], stored: '0', ...JSON.parse(localStorage.getItem(this.key)) } }

  save(changes) { localStorage.setItem(this.key, JSON.stringify({ ...this.state, ...changes })) }

  async login(user, password) { // a token for this browser's device, which is linked once
    this.key = `rookery client of ${user} at ${this.server}`
    const me = { user, password }, { device, serverId } = this.state
    let answer = device && await this.rest('/v1/tokens', { ...me, device }, 401) // 401: it was unlinked
    if (!answer || answer.serverId !== serverId) { // another server may have a device of the same number
      await this.rest('/v1/users', { ...me, name: user }, 403, 409) // 409: registered before; 403: no new users, but this one may exist
      answer = await this.rest('/v1/devices', { ...me, deviceName: 'browser' })
      this.save({ device: answer.device, serverId: answer.serverId, stored: '0' })
    }
    this.token = answer.token
    this.expired = () => this.login(user, password).catch((error) => {
      this.show(String(error))
      this.again(this.expired)
    })
    this.connect()
  }

  async rest(path, body, ...fine) { // nothing where the status is one that is fine
    const response = await fetch(this.server + path, {
      method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body), signal: AbortSignal.timeout(10000),
    })
    const answer = await response.json()
    if (response.ok) return answer
    if (!fine.includes(response.status)) throw new Error(answer.detail)
  }

  connect() {
    this.ws = new WebSocket(this.url, ['rookery.v1.json'])
    this.url = this.home // if an alternate fails, the next attempt goes home
    this.told.clear()
    this.held.clear()
    this.heart = setTimeout(() => this.drop(), 20000) // unless welcome comes
    this.ws.onopen = () => this.say({ hello: { token: this.token, client: 'chat.js/1', acked: this.state.stored } })
    this.ws.onmessage = ({ data }) => data.split('\n').filter(Boolean).forEach((frame) => this.hear(JSON.parse(frame)))
    this.ws.onclose = ({ code }) => this.drop(code)
  }

  drop(code) { // does not wait for the close, which a silent server never answers
    this.ws.onopen = this.ws.onmessage = this.ws.onclose = null
    this.ws.close()
    this.ready = false
    clearInterval(this.heart)
    if (code !== 4101 && code >= 4100 && code < 4200) return this.show(`closed: ${code}`)
    this.again(code === 4101 ? this.expired : () => this.connect())
  }

  again(act) {
    setTimeout(act, Math.max(0, this.notBefore - performance.now()) + this.wait * (0.5 + Math.random() / 2))
    this.wait = Math.min(2 * this.wait, 30000)
  }

  beat() { // the last ping has had a whole heartbeat for its pong
    if (this.silent) return this.drop()
    this.silent = true
    this.say({ ping: {} })
  }

  say(frame) { this.ws.send(JSON.stringify(frame)) }

  send(user, text) {
    const bytes = new TextEncoder().encode(text)
    if (bytes.length > 65536) throw new Error('a message may have 65536 bytes') // a far longer one would close every connection
    const payload = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
    this.save({ outbox: [...this.state.outbox, { id: crypto.randomUUID(), to: { user }, payload }] })
    this.pump()
  }

  pump() { // the whole outbox, in order, once per connection; at most 64 without an answer
    if (!this.ready) return
    for (const send of this.state.outbox) {
      if (this.told.size === 64 || this.told.has(send.id) || this.held.has(send.to.user)) continue
      this.told.add(send.id)
      this.say({ send })
    }
  }

  hear({ drained, ...frame }) {
    const { welcome, deliver, sent, receipt, error, goAway } = frame
    this.silent = false
    if (error?.code === 'invalid_argument' && !this.ready && this.state.stored !== '0') { // the server has gone back in time
      this.save({ stored: '0' })
      return this.drop()
    }
    if (welcome) {
      Object.assign(this, { ready: true, wait: 500, url: this.ws.url })
      clearTimeout(this.heart)
      this.heart = setInterval(() => this.beat(), 1000 * parseFloat(welcome.heartbeat))
      this.show(`connected as device ${welcome.device}`)
      this.pump()
    }
    const key = deliver && JSON.stringify([deliver.conversation, deliver.from.user, deliver.id])
    const kind = deliver?.kind ?? 'TEXT'
    if (deliver && kind !== 'CONTROL' && !this.state.seen.includes(key)) {
      this.show(`${deliver.from.user}: ${kind !== 'TEXT' ? `[${kind}]` : new TextDecoder().decode(Uint8Array.from(atob(deliver.payload ?? ''), (c) => c.charCodeAt(0)))}`)
      this.save({ seen: [...this.state.seen.slice(-999), key] })
    }
    if (receipt) {
      const lost = (receipt.undelivered ?? []).map(({ first, last }) => ` but not ${first} to ${last}`).join('')
      this.show(`${receipt.by}: delivered ${receipt.deliveredUpTo ?? 0}, read ${receipt.readUpTo ?? 0}${lost}`)
    }
    if (sent || error) this.answered(sent ?? error)
    if (goAway) { // the server closes the connection once it has answered our sends
      this.notBefore = performance.now() + (goAway.reconnectAfterMs ?? 0)
      this.url = goAway.alternates?.find((url) => url.split(':')[0] === this.home.split(':')[0]) ?? this.home
    }
    const seq = Object.values(frame).find((body) => body.seq)?.seq // an entry, also of a kind that we do not show
    if (seq) {
      this.save({ stored: seq })
      this.say({ ack: { seq } })
    }
  }

  answered({ id, order, code, message, retryable, retryAfterMs = 1000 }) {
    this.show(code ? `error: ${code} ${message}` : `sent as ${order}`)
    this.told.delete(id)
    if (retryable) { // the next connection sends the outbox again
      const ws = this.ws // by then there may be another
      this.held.add(this.state.outbox.find((send) => send.id === id)?.to.user)
      this.notBefore = Math.max(this.notBefore, performance.now() + retryAfterMs)
      setTimeout(() => ws.close(), retryAfterMs)
    } else {
      this.save({ outbox: this.state.outbox.filter((send) => send.id !== id) })
    }
    this.pump()
  }
}
