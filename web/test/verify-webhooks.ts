// Verifies recorded webhook requests with the standard's own library, for the Go test in e2e/messaging.
// It reads the secret and the requests as JSON on standard input, and prints how many passed.
import { readFileSync } from "node:fs";
import { Webhook } from "standardwebhooks";

interface Recording {
  secret: string;
  requests: { headers: Record<string, string>; body: string }[];
}

const { secret, requests } = JSON.parse(readFileSync(0, "utf8")) as Recording;
const webhook = new Webhook(secret);

function verifies(body: string, headers: Record<string, string>): boolean {
  try {
    webhook.verify(body, headers);
    return true;
  } catch {
    return false;
  }
}

const passed = requests.filter(({ body, headers }) => verifies(body, headers) && !verifies(`${body} `, headers));
process.stdout.write(String(passed.length));
