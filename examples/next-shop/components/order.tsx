'use client';
import { remoteTask, type RemoteError } from 'conclave/browser';
import Link from 'next/link';
import { useEffect, useState } from 'react';
import type { checkout, Progress } from '../shop/types.ts';
import { tokenFor } from './token.ts';

/** Shows the checkout's output from its start, also after a reload. */
export function Order({ url, order }: { url: string; order: string }) {
  const [task] = useState(() => remoteTask<typeof checkout>({ url, token: tokenFor(`orders/${order}`) }));
  const [lines, setLines] = useState<Progress[]>([]);
  const [problem, setProblem] = useState<string | null>(null);
  /** How many lines there were when this page last sent a payment. */
  const [paidAt, setPaidAt] = useState(0);

  useEffect(() => {
    const stop = new AbortController();
    async function follow(): Promise<void> {
      let shown: { attempt: number; number: number; value: unknown }[] = [];
      for await (const piece of task.output({ signal: stop.signal })) {
        if (piece.kind === 'value') shown.push(piece);
        // Work that a crash has interrupted writes its output again.
        if (piece.kind === 'restart') {
          const { attempt, kept } = piece;
          shown = shown.filter((old) =>
            old.attempt === attempt ? old.number <= kept : old.attempt < attempt,
          );
        }
        setLines(shown.map(({ value }) => value as Progress));
      }
    }
    follow().catch(({ code }: RemoteError) => {
      if (stop.signal.aborted) return;
      setProblem(code === 'NOT_FOUND' ? 'You have no such order.' : 'The order cannot be shown right now.');
    });
    return () => stop.abort();
  }, [task]);

  function pay(form: FormData): void {
    setPaidAt(lines.length);
    setProblem(null);
    task.send({ type: 'pay', card: form.get('card') as string }).catch(() => {
      setPaidAt(0);
      setProblem('The payment may not have arrived. Please try again.');
    });
  }

  const stage = lines.at(-1)?.stage;
  const isPaying = paidAt === lines.length;
  return (
    <section aria-label="Order">
      <h2>Your order</h2>
      <ol className="progress" aria-live="polite">
        {lines.map((line, i) => (
          <li key={i} className={line.stage}>
            {line.text}
          </li>
        ))}
      </ol>
      {(stage === 'unpaid' || stage === 'declined') && (
        <form action={pay}>
          <label>
            Test card (4242… is accepted){' '}
            <input name="card" defaultValue="4242 4242" required maxLength={30} />
          </label>
          <button className="primary" disabled={isPaying}>
            {isPaying ? 'Paying…' : 'Pay'}
          </button>
        </form>
      )}
      <p role="alert">{problem}</p>
      {stage === 'done' && <Link href="/">Back to the shop</Link>}
    </section>
  );
}
