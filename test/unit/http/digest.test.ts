/** The live digest is built once for all viewers, never queued, and not built without viewers. */
import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Digest } from '../../../src/http/live/digest.ts';
import type { Socket } from '../../../src/http/sockets/sockets.ts';
import { realClock } from '../../../src/nats/clock.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';

/** A viewer that remembers, and takes nothing while it is `slow`. */
class Viewer extends EventEmitter implements Socket {
  readonly OPEN = 1;
  readonly readyState = 1;
  readonly heard: string[] = [];
  bufferedAmount = 0;
  closedWith: number | undefined;

  send(text: string): void {
    this.heard.push(text);
  }

  ping(): void {
    this.heard.push('ping');
  }

  close(code: number): void {
    this.closedWith = code;
    this.emit('close');
  }

  terminate(): void {
    this.close(1006);
  }
}

const beat = '{"kind":"beat"}';

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

function digestOf(make: () => string | null): Digest {
  return new Digest({ clock: realClock, log: silentLog, make });
}

test('one digest serves ten viewers, at most four times a second, and none is built without viewers', () => {
  let made = 0;
  const digest = digestOf(() => `${(made += 1)}`);
  expect(vi.getTimerCount()).toBe(0);
  const viewers = Array.from({ length: 10 }, () => new Viewer());
  for (const viewer of viewers) digest.add(viewer);
  vi.advanceTimersByTime(1_000);
  expect(made).toBe(5);
  for (const { heard } of viewers) expect(heard).toEqual(['1', '2', '3', '4', '5']);
  for (const viewer of viewers) viewer.close(1000);
  expect(vi.getTimerCount()).toBe(0);
  vi.advanceTimersByTime(5_000);
  expect(made).toBe(5);
});

test('each viewer gets a heartbeat at least once a second while nothing changes', () => {
  const digest = digestOf(() => 'same');
  const viewer = new Viewer();
  digest.add(viewer);
  vi.advanceTimersByTime(3_000);
  expect(viewer.heard).toEqual(['same', beat, beat, beat, beat]);
});

test('a slow viewer misses digests, and has the newest one when it reads again', () => {
  let made = 0;
  const digest = digestOf(() => `${(made += 1)}`);
  const slow = new Viewer();
  digest.add(slow);
  slow.bufferedAmount = 100;
  vi.advanceTimersByTime(2_000);
  expect(slow.heard).toEqual(['1']);
  slow.bufferedAmount = 0;
  vi.advanceTimersByTime(250);
  expect(slow.heard).toEqual(['1', '10']);
});

test('a viewer that answers no ping is disconnected', () => {
  const digest = digestOf(() => null);
  const gone = new Viewer();
  digest.add(gone);
  vi.advanceTimersByTime(50_000);
  expect(gone.closedWith).toBe(1006);
  expect(vi.getTimerCount()).toBe(0);
});

test('a failure to build a digest closes the sockets but not the server', () => {
  const digest = digestOf(() => {
    throw new Error('a broken invariant');
  });
  const viewer = new Viewer();
  digest.add(viewer);
  expect(viewer.closedWith).toBe(1011);
});
