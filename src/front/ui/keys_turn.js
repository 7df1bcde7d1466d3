// Limits the watches of all pages of this origin. They share the browser's six connections to the node, so six watches
// would block every other request. Web Locks would do this, but do not exist over plain HTTP.

export const WATCHES_MAX = 4;
const CLAIM_MS = 1000;
const CLAIM_LIFE_MS = 3000;
/** The pages that were loaded last have their turn. */
const RANK = Date.now() + Math.random();

/** Claims a watch while the page is visible. Emits "lost" when enough newer pages do so too. */
export class Turn extends EventTarget {
  /** @type {Map<number, number>} for the rank of each newer page, when its claim ends */
  #claims = new Map();

  /** @param {AbortSignal} signal ends the claim */
  constructor(signal) {
    super();
    const channel = new BroadcastChannel('consens-watch');
    channel.addEventListener('message', (/** @type {MessageEvent<number>} */ { data: rank }) => {
      if (rank > RANK) this.#claims.set(rank, performance.now() + CLAIM_LIFE_MS);
      if (!this.isMine()) this.dispatchEvent(new Event('lost'));
    });
    const claim = () => document.hidden || channel.postMessage(RANK);
    const timer = setInterval(claim, CLAIM_MS);
    claim();
    signal.addEventListener('abort', () => {
      clearInterval(timer);
      channel.close();
    });
  }

  isMine() {
    for (const [rank, end] of this.#claims) if (end < performance.now()) this.#claims.delete(rank);
    return this.#claims.size < WATCHES_MAX;
  }
}
