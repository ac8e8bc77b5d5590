/** Mutants of a page's batches and retries, and of what an ended call keeps. */
import { of, type Mutant } from './mutant.ts';

export const pages: readonly Mutant[] = [
  {
    rule: 'pages',
    breaks: 'a call overtakes one that must be retried',
    file: 'src/http/requests/batches.ts',
    find: 'if (refusal.status === 429 || refusal.status >= 500) break;',
    replace: '',
    tests: of('pages/calls', '%s counts each call, and none overtakes one that it refuses'),
  },
  {
    rule: 'pages',
    breaks: "a batch counts once against a visitor's rate",
    file: 'src/http/requests/batches.ts',
    find: 'await request.server.limitClient(request);',
    replace: '',
    tests: of('pages/calls', '%s counts each call, and none overtakes one that it refuses'),
  },
  {
    rule: 'pages',
    breaks: 'a stored call is repeated for another caller',
    file: 'src/browser/outbox.ts',
    find: 'earlier === undefined || earlier === owner',
    replace: 'true',
    tests: of('pages/calls', '%i calls that may be stored are not repeated with another `as`'),
  },
  {
    rule: 'pages',
    breaks: "a refusal makes a page forget a call's earlier try",
    file: 'src/browser/outbox.ts',
    find: 'if (unsent.has(message)) ',
    replace: '',
    tests: of('pages/calls', '%i calls that may be stored are not repeated with another `as`'),
  },
  {
    rule: 'pages',
    breaks: 'the history keeps every caller',
    file: 'src/plain-actors/driver.ts',
    find: 'code.keepCaller && ',
    replace: '',
    tests: of('pages/call-traces', 'the caller is kept only with keepCaller'),
  },
];
