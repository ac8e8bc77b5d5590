/**
 * Tells a write that the server has dropped from one that is still on a slow link. After an error of its disk, nats-server answers no write to
 * that stream until it is restarted. The timeout of a large request allows for a slow link, and grows to minutes when such requests go unanswered.
 */
import type { Clock, RequestOutcome } from '../../ports.ts';
import { callApi, type SendRequest } from './jetstream-api.ts';
import { WRITES_UNANSWERED } from '../../domain/health/ledger-fault-text.ts';

/** The stream is asked about once a write has waited this long. */
const PROBE_AFTER_MS = 2_000;
/** The time in which a server must store a write that has reached it. */
const STORE_MS = 7_000;
const dropped: RequestOutcome = {
  kind: 'timeout',
  why: 'nats-server answers, but acknowledges no write; if its log has a "critical write error", remove the cause and restart it',
};

/** NATS keeps the order of a connection's messages, so the answer to a later request about `stream` shows that the write has arrived. */
export function endingDroppedWrites(request: SendRequest, stream: string, clock: Clock): SendRequest {
  return (message, done) => {
    let isOver = false;
    const stop = (): void => {
      isOver = true;
      clock.clearTimeout(timer);
      forget();
    };
    const end = (outcome: RequestOutcome): void => {
      stop();
      done(outcome);
    };
    const probe = (): void =>
      callApi(request, { verb: `STREAM.INFO.${stream}` }, ({ kind }) => {
        if (isOver) return;
        if (kind === 'answer') timer = clock.setTimeout(() => end(dropped), STORE_MS);
        else timer = clock.setTimeout(probe, PROBE_AFTER_MS);
      });
    const forget = request(message, end);
    let timer = clock.setTimeout(probe, PROBE_AFTER_MS);
    return stop;
  };
}

/** Gives the timeout of a write its likely cause, unless the connection knows a better one. */
export function ofWrite(outcome: RequestOutcome): RequestOutcome {
  return outcome.kind === 'timeout' ? { ...outcome, why: outcome.why ?? WRITES_UNANSWERED } : outcome;
}
