'use client';
import { remoteActor } from 'conclave/browser';
import { useEffect, useState, type SyntheticEvent } from 'react';
import { recentLines } from '../app/actions.ts';
import type { Line, lounge } from '../shop/types.ts';
import { tokenFor } from './token.ts';

/** The layout renders this, so its stream lasts from one page to the next. */
export function Lounge({ url }: { url: string }) {
  const [room] = useState(() => remoteActor<typeof lounge>({ url, token: tokenFor('lounge') }));
  const [lines, setLines] = useState<Line[]>([]);
  const [problem, setProblem] = useState<string | null>(null);

  useEffect(() => {
    const show = (more: Line[]): void => setLines((shown) => merged(shown, more));
    const catchUp = (): Promise<void> =>
      recentLines().then(show, () => setProblem('Earlier messages cannot be shown right now.'));
    // Listen first and read then, so that no line falls between the two.
    const stop = room.on((line) => show([line]), { onMissed: catchUp });
    void stop.started.then(catchUp);
    return stop;
  }, [room]);

  function say(event: SyntheticEvent<HTMLFormElement>): void {
    event.preventDefault();
    const text = new FormData(event.currentTarget).get('text') as string;
    event.currentTarget.reset();
    setProblem(null);
    room.call('say', text).catch(() => setProblem(`This may not have been sent: ${text}`));
  }

  return (
    <section aria-label="Lounge">
      <h2>Lounge</h2>
      <div className="lines" role="log" aria-label="Messages" tabIndex={0}>
        <div>
          {lines.length === 0 && <p className="quiet">All visitors see what you write here.</p>}
          {lines.map(({ number, from, text }) => (
            <p key={number}>
              <b>
                <bdi>{from}</bdi>
              </b>{' '}
              <bdi>{text}</bdi>
            </p>
          ))}
        </div>
      </div>
      <form onSubmit={say}>
        <input
          name="text"
          aria-label="Your message"
          placeholder="Write to everyone"
          required
          maxLength={200}
          pattern=".*\S.*"
          autoComplete="off"
        />
        <button>Send</button>
      </form>
      <p role="alert">{problem}</p>
    </section>
  );
}

/** The latest hundred, in order and each once. */
function merged(shown: Line[], more: Line[]): Line[] {
  const byNumber = new Map([...shown, ...more].map((line) => [line.number, line]));
  return [...byNumber.values()].sort((a, b) => a.number - b.number).slice(-100);
}
