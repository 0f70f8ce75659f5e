/** Calls the delivery service's own backend. */
export async function api<T>(call: string): Promise<T> {
  const response = await fetch(`/api/${call}`, { method: "POST" });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as T;
}
