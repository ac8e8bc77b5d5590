/** The state of a user's action: whether it is in progress, its error, and the keys of its writes. */
import { useRef, useState } from 'preact/hooks';
import { errorMessage } from '../../lib/error-message.ts';
import { Refusal, Unconfirmed, type Write } from '../api/request.ts';
import { Intention } from './intention.ts';

/** Sends a write. A repeat has the same key, until the action has succeeded or the form has sent something else. */
export type Writer = <Answer>(...write: Write) => Promise<Answer>;

export interface Acting {
  readonly isBusy: boolean;
  /** The error message, or null. */
  readonly problem: string | null;
  /** Error messages, keyed by the server's field names. */
  readonly fields: Readonly<Record<string, string>>;
  /** Does nothing while another action is in progress. */
  readonly act: (what: (change: Writer) => Promise<unknown>) => void;
  /** Removes the error, which an edit has outdated. */
  readonly dismiss: () => void;
}

const fine = { problem: null, fields: {} } as const;

export function useActing(): Acting {
  const [isBusy, setBusy] = useState(false);
  const [refused, setRefused] = useState<Pick<Acting, 'problem' | 'fields'>>(fine);
  const open = useRef<Intention | null>(null);
  // The state is seen only by the next render.
  const isRunning = useRef(false);
  const run = async (what: (change: Writer) => Promise<unknown>): Promise<void> => {
    if (isRunning.current) return;
    isRunning.current = true;
    setBusy(true);
    setRefused(fine);
    const intention = new Intention(open.current);
    try {
      await what((...write) => intention.send(...write));
      if (intention.hasWritten) open.current = null;
    } catch (error) {
      if (intention.hasWritten) open.current = intention;
      const advice =
        error instanceof Unconfirmed ? ' Trying again here is safe: it will not happen twice.' : '';
      setRefused({
        problem: errorMessage(error) + advice,
        fields: error instanceof Refusal ? error.fields : {},
      });
    }
    isRunning.current = false;
    setBusy(false);
  };
  return { isBusy, ...refused, act: (what) => void run(what), dismiss: () => setRefused(fine) };
}
