// Lets the end-to-end tests use npm's ws and Node's fetch. Commands arrive as
// JSON lines on standard input, and events go to standard output.
//
//   {"do":"open","conn":"phone","url":"ws://...","protocols":["rookery.v1.json"]}
//   {"do":"text","conn":"phone","data":"..."}     {"do":"close","conn":"phone"}
//   {"do":"http","call":1,"method":"POST","url":"http://...","token":"...","body":"..."}
//   -> {"conn":"phone","event":"open","protocol":"..."}  "message","data"  "close","code","reason"
//   -> {"call":1,"status":201,"body":"..."}
import readline from 'node:readline'
import WebSocket from 'ws'

const conns = new Map()
const emit = (event) => process.stdout.write(JSON.stringify(event) + '\n')

function open({ conn, url, protocols }) {
  const ws = new WebSocket(url, protocols ?? [])
  conns.set(conn, ws)
  ws.on('open', () => emit({ conn, event: 'open', protocol: ws.protocol }))
  ws.on('message', (data, binary) => emit({ conn, event: 'message', data: data.toString(), binary }))
  ws.on('close', (code, reason) => emit({ conn, event: 'close', code, reason: reason.toString() }))
  ws.on('error', () => {}) // a close follows
}

async function http({ call, method, url, token, body }) {
  const headers = { 'Content-Type': 'application/json' }
  if (token) headers.Authorization = `Bearer ${token}`
  try {
    const response = await fetch(url, { method, headers, body: body || undefined })
    emit({ call, status: response.status, body: await response.text() })
  } catch (error) {
    emit({ call, status: 0, body: String(error) })
  }
}

readline.createInterface({ input: process.stdin }).on('line', (line) => {
  const command = JSON.parse(line)
  const ws = conns.get(command.conn)
  switch (command.do) {
    case 'open': return open(command)
    case 'text': return ws.send(command.data)
    case 'close': return ws.close()
    case 'http': return http(command)
  }
}).on('close', () => process.exit(0))
