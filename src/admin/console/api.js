// Requests to the broker that has served the page. The login stays in this tab's memory.

const TIMEOUT_MS = {GET: 15000, POST: 30000};
let authorization = null;

export const hasLogin = () => authorization !== null;

// Without a user, the secret is a token.
export function setLogin(user, secret) {
  const bytes = String.fromCharCode(...new TextEncoder().encode(`${user}:${secret}`));
  authorization = user ? `Basic ${btoa(bytes)}` : `Bearer ${encodeURI(secret.trim())}`;
}

// Returns the JSON of /v1/path, and posts the body if there is one. Throws an error with the
// HTTP status, which is 0 without an answer.
export async function ask(path, body) {
  const method = body ? "POST" : "GET";
  const headers = {"X-Flotilla-Console": "1", "Content-Type": "application/json"};
  if (authorization) headers.Authorization = authorization;
  let status = 0;
  let message = "The broker does not answer.";
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS[method]);
    const answer = await fetch(`v1/${path}`, {method, headers, signal, body: JSON.stringify(body)});
    if (answer.ok) return await answer.json();
    const text = await answer.text();
    status = answer.status;
    const refusal = text.startsWith("{") ? JSON.parse(text) : {};
    message = refusal.error ?? refusal.message ?? text;
  } catch {
    if (body) message += " It may have made the change.";
  }
  throw Object.assign(new Error(message), {status});
}

export const withQuery = (path, parameters) => `${path}?${new URLSearchParams(parameters)}`;
