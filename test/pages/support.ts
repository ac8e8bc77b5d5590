/** Boards on a real server, and pages whose requests a test can watch and disturb. */
import { createHash } from 'node:crypto';
import { onTestFinished, vi } from 'vitest';
import { remoteActor } from '../../src/browser/index.ts';
import { defineActor, mintTaskToken } from '../../src/index.ts';
import { withSites } from '../http/site.ts';

export const boardCode = {
  state: () => ({ cards: [], secret: '' }),
  methods: {
    set: ({ state }, fields) => void Object.assign(state, fields),
    add: ({ state }, card) => state.cards.push(card),
    edit: ({ state }, [index, text]) => void (state.cards[index].text = text),
    point: ({ emit }, at) => emit(at),
    who: ({ caller }) => caller,
    refuse: () => Promise.reject(new Error('zq7')),
    spoil: ({ step }) => step('pay', () => 1).then(Symbol),
    close: ({ end }) => end(),
  },
};
export const board = defineActor('board', boardCode);
export const signingKeys = ['k'.repeat(32)];

/** Each has 200 bytes as JSON. */
export function cardsOf(count) {
  const textOf = (id) => createHash('shake256', { outputLength: 90 }).update(String(id)).digest('hex');
  return Array.from({ length: count }, (_, id) => ({ id, text: textOf(id) }));
}

/** Subscribes until the test ends, and returns the completions and errors. */
export function follow(page) {
  const ends = [];
  const observer = { complete: () => ends.push('complete'), error: ({ code }) => ends.push(code) };
  onTestFinished(page.subscribe(observer).unsubscribe);
  return ends;
}

/** Records what pages post and are streamed. `onPost` gets the function that sends a request. */
function watchLink() {
  const link = { posted: [], streamed: '', onPost: (send) => send() };
  const real = fetch;
  const spy = vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, init) => {
    if (/\/(calls|messages|requests)\?/.test(url)) {
      link.posted.push(JSON.parse(init.body));
      return link.onPost(() => real(url, init));
    }
    const response = await real(url, init);
    if (!response.ok || !url.includes('/snapshots?')) return response;
    const transform = (chunk, stream) => {
      link.streamed += Buffer.from(chunk).toString();
      stream.enqueue(chunk);
    };
    return new Response(response.body.pipeThrough(new TransformStream({ transform })), response);
  });
  onTestFinished(() => spy.mockRestore());
  return link;
}

/** Call it at the top of a file. Each test gets a board of its own in a shared fleet, and with `http` a server of its own. */
export function withBoards(tasks = []) {
  const site = withSites();
  const common = site.shared(() =>
    site({
      agents: [{ id: 'ada', tasks: [board.handle(), ...tasks] }],
      http: { signingKeys, visitorRequestsPerSecond: 1e6 },
    }),
  );
  let boards = 0;
  return async (http?) => {
    const shared = await common();
    const here = http === undefined ? shared : await shared.another({ signingKeys, ...http });
    const { url } = here.http;
    const { fleet } = shared.agents[0];
    const name = `board-${(boards += 1)}`;
    const all = {
      url,
      type: board,
      name,
      send: ['*'],
      context: ['cards'],
      events: true,
      start: {},
      once: false,
    };
    const mint = async (grants = {}) => (await mintTaskToken({ ...all, ...grants })).token;
    const page = (grants = {}, options = {}) => remoteActor({ url, token: () => mint(grants), ...options });
    return { here, url, fleet, name, actor: fleet.actor(board, name), mint, page, link: watchLink() };
  };
}
