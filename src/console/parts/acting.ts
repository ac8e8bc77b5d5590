/** The state of a user's action: whether it is in progress, and its error. */
import { useState } from 'preact/hooks';
import { errorMessage } from '../../lib/error-message.ts';
import { Refusal } from '../api/request.ts';

export interface Acting {
  readonly isBusy: boolean;
  /** The error message, or null. */
  readonly problem: string | null;
  /** Error messages, keyed by the server's field names. */
  readonly fields: Readonly<Record<string, string>>;
  readonly act: (what: () => Promise<unknown>) => void;
}

const fine = { problem: null, fields: {} } as const;

export function useActing(): Acting {
  const [isBusy, setBusy] = useState(false);
  const [refused, setRefused] = useState<Pick<Acting, 'problem' | 'fields'>>(fine);
  const run = async (what: () => Promise<unknown>): Promise<void> => {
    setBusy(true);
    setRefused(fine);
    try {
      await what();
    } catch (error) {
      const problem = errorMessage(error);
      setRefused({ problem, fields: error instanceof Refusal ? error.fields : {} });
    }
    setBusy(false);
  };
  return { isBusy, ...refused, act: (what) => void run(what) };
}
