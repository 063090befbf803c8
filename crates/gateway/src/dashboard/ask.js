// Requests to the gateway, and the token that they carry.

// Only this tab has the token, and only until it is closed.
const KEPT = "leasehold-token";
const PATIENCE_MS = 15_000;

/** An answer that is not a success. `status` is 0 if there was no answer. */
export class Problem extends Error {
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

export const hasToken = () => sessionStorage.getItem(KEPT) !== null;

export function keepToken(token) {
  sessionStorage.setItem(KEPT, token);
}

/** Sends a GET request, or a POST request if there is a body. */
export async function ask(path, body) {
  const headers = {};
  const token = sessionStorage.getItem(KEPT);
  if (token !== null) headers.Authorization = `Bearer ${token}`;
  const request = { headers, cache: "no-store", signal: AbortSignal.timeout(PATIENCE_MS) };
  if (body !== undefined) {
    headers["Content-Type"] = "application/json";
    Object.assign(request, { method: "POST", body: JSON.stringify(body) });
  }
  let response, answer;
  try {
    response = await fetch(path, request);
    answer = await response.json();
  } catch {
    throw new Problem("The gateway is not responding.", response?.status ?? 0);
  }
  if (response.ok) return answer;
  const detail = answer.detail ?? `the gateway returned ${response.status}`;
  throw new Problem(detail, response.status);
}
