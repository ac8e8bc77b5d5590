/**
 * A core NATS subscription that restores itself. The library resubscribes after a reconnect; this file resubscribes after the
 * broker rejects the subscription, since permissions can change. Handler exceptions are logged (see ../log.ts).
 */
import { doubledMs } from '../../lib/backoff.ts';
import type { Subscription } from '../../ports.ts';
import type { NatsConnection, NatsMessage } from '../connection/client.ts';
import { logRefusedSubscription } from '../connection/refusal-log.ts';
import { reasonOf } from '../errors.ts';
import { fence, type NatsLog } from '../log.ts';

const retryWaitMs = 1_000;
const retryWaitMsMax = 30_000;

export function keepSubscribed(
  to: { readonly nc: NatsConnection; readonly subject: string; readonly log: NatsLog },
  handle: (message: NatsMessage) => void,
): Subscription {
  const { nc, subject, log } = to;
  let isClosed = false;
  let refusals = 0;
  let timer: NodeJS.Timeout | undefined;
  let current: ReturnType<NatsConnection['subscribe']> | undefined;

  const open = (): void => {
    if (isClosed || nc.isClosed()) return;
    current = nc.subscribe(subject, {
      callback: (error, message) => {
        if (isClosed) return;
        if (error !== null) refused(error);
        else fence(log, subject, () => handle(message));
      },
    });
  };
  const refused = (error: Error): void => {
    logRefusedSubscription(nc, log, subject, reasonOf(error));
    clearTimeout(timer);
    timer = setTimeout(open, doubledMs({ doublings: refusals, baseMs: retryWaitMs, maxMs: retryWaitMsMax }));
    refusals += 1;
  };

  open();
  return {
    close: () => {
      if (isClosed) return;
      isClosed = true;
      clearTimeout(timer);
      if (!nc.isClosed()) current?.unsubscribe();
    },
  };
}
