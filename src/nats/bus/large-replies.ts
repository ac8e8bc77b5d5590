/**
 * Waits for a reply that may be large. Its size is not known in advance, and a slow leaf link shows nothing of its
 * progress. So after the timeout a small request is sent the same way: its reply queues behind the large one, and only
 * when it has arrived is the large one known to be lost.
 */
import type { RequestOutcome } from '../../ports.ts';
import { callApi, type SendRequest } from '../streams/jetstream-api.ts';

/** Four snapshot chunks at 64 kbit/s. */
const transferMsMax = 360_000;
const probePauseMs = 250;

/** Wraps `request`, which sends to JetStream's API, for `STREAM.MSG.GET`. */
export function awaitingLargeReplies(request: SendRequest, isClosed: () => boolean): SendRequest {
  return (message, done) => {
    const [, stream] = message.subject.split('.STREAM.MSG.GET.');
    if (stream === undefined) return request(message, done);
    const giveUpAt = performance.now() + transferMsMax;
    let isOver = false;
    const end = (outcome: RequestOutcome): void => {
      if (!isOver) done(outcome);
      isOver = true;
    };
    const probe = (): void => {
      if (isOver || isClosed() || performance.now() > giveUpAt) end({ kind: 'timeout' });
      else {
        callApi(request, { verb: `STREAM.INFO.${stream}` }, ({ kind }) => {
          if (kind === 'noAnswer') setTimeout(probe, probePauseMs);
          else end({ kind: 'timeout' });
        });
      }
    };
    const forget = request({ ...message, onLateReply: end }, (outcome) => {
      if (outcome.kind === 'timeout' && outcome.why === undefined) probe();
      else end(outcome);
    });
    return () => {
      isOver = true;
      forget();
    };
  };
}
