import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { FeedPage, FeedPageInput } from '../gen/tallship/v1/FeedPage.ts';
import { decode, encode } from './protocol.ts';

/** The feed of all nodes' addresses. Every other feed is named by a network id, or `meshNetworkId`. */
export const nodesFeed = 'nodes';

export function encodeFeedPage(page: FeedPageInput): Buffer {
  // Copied, because the result is a view of a 16 KiB chunk however small it is.
  return Buffer.from(zstdCompressSync(encode('FeedPage', page)));
}

export function decodeFeedPage(bytes: Uint8Array): FeedPage {
  return decode('FeedPage', zstdDecompressSync(bytes));
}
