/** Whether and when a failed model call is tried again. */
import { isRecord } from '../domain/base/fields.ts';
import { valueAt, type SdkObject } from './sdk.ts';

/** The pause after a 429 that names none. */
const RATE_LIMIT_MS = 10_000;
/** Bounds the rate of tries, which use no retry. */
const RATE_LIMIT_MS_MIN = 1_000;
/** How long a model call without a timeout waits for a rate limit to pass. */
const RATE_LIMITED_MS_MAX = 3_600_000;

/** See `TimedStep.retryAfter`. An error that is not the SDK's, such as a reset connection, is worth a retry. */
export function retryAfter(
  error: unknown,
  time: { readonly tookMs: number; readonly leftMs: number },
): number | false | undefined {
  if (!isRecord(error)) return undefined;
  // The gateway wraps the provider's error.
  const original = isRecord(error['cause']) && 'responseHeaders' in error['cause'] ? error['cause'] : error;
  const { statusCode, responseHeaders, responseBody, data } = original;
  const inBody = errorIn(parsed(responseBody));
  // An error inside a stream has no body. It is the provider's event, or has that event as `data`.
  if ([inBody, errorIn(original), errorIn(data)].some(isExhaustedQuota)) return false;
  if (statusCode !== 429) {
    // Providers report a stream that ends early, as at a proxy's timeout, in this way.
    if (error['name'] === 'AI_InvalidResponseDataError') return undefined;
    const isRetryable = error['isRetryable'] ?? !String(error['name']).startsWith('AI_');
    return isRetryable === true ? undefined : false;
  }
  const leftMs = time.leftMs === Infinity ? RATE_LIMITED_MS_MAX - time.tookMs : time.leftMs;
  const askedMs = pauseIn(isRecord(responseHeaders) ? responseHeaders : {}, inBody['details']);
  const pauseMs = Math.max(RATE_LIMIT_MS_MIN, askedMs ?? Math.min(RATE_LIMIT_MS, Math.floor(leftMs / 2)));
  return pauseMs < leftMs ? pauseMs : false;
}

/** The codes of OpenAI and of Anthropic. */
function isExhaustedQuota({ code, type }: SdkObject): boolean {
  return code === 'insufficient_quota' || type === 'insufficient_quota' || type === 'billing_error';
}

function errorIn(json: unknown): SdkObject {
  return Object(valueAt(json, ['error']) ?? valueAt(json, ['response', 'error']) ?? json) as SdkObject;
}

function parsed(body: unknown): unknown {
  try {
    return JSON.parse(String(body));
  } catch {
    return {};
  }
}

/** Google names the pause in the details of its error, as in `{ "retryDelay": "34s" }`. */
function pauseIn(headers: SdkObject, details: unknown): number | undefined {
  const { 'retry-after-ms': ms, 'retry-after': after, date } = headers;
  const now = typeof date === 'string' ? Date.parse(date) : Date.now();
  const delays = [details]
    .flat()
    .map((each) => Number.parseFloat(String(valueAt(each, ['retryDelay']))) * 1_000);
  return [Number(ms), Number(after) * 1_000, Date.parse(String(after)) - now, ...delays].find(
    Number.isFinite,
  );
}
