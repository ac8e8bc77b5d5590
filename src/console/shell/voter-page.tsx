/** The whole console of a user who may only vote: their own proposals. */
import { useEffect } from 'preact/hooks';
import { AskedQuestion } from '../parts/question.tsx';
import { Textures } from '../parts/squares.tsx';
import { go, route } from '../state/route.ts';
import { Votes } from '../views/votes/votes.tsx';
import { VoterBar } from './bar.tsx';
import { Notice } from './notice.tsx';

export function VoterPage() {
  const { view, id, at } = route.value;
  // A colleague's link may lead to any view, and into the past.
  const vote = view === 'votes' && id !== 'new' ? id : null;
  const isOffered = view === 'votes' && id === vote && at === null;
  useEffect(() => {
    if (!isOffered) go({ view: 'votes', id: vote, filter: {}, at: null }, false);
  });
  return (
    <>
      <Textures />
      <VoterBar />
      {isOffered && <Notice />}
      <main tabIndex={-1}>{isOffered && <Votes />}</main>
      <AskedQuestion />
    </>
  );
}
