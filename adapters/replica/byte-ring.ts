/**
 * A queue of bytes in one buffer. Callers copy into it, so their own buffers are freed early, by a
 * cheap collection of the young generation.
 */
export class ByteRing {
  /** The range that is kept. Positions count all bytes ever written. */
  private start = 0;
  end = 0;
  private buffer = new Uint8Array(1024);

  /** Doubles the buffer if it is too short. */
  write(bytes: Uint8Array): void {
    const needed = this.end - this.start + bytes.length;
    if (needed > this.buffer.length) {
      const kept = this.read(this.start, this.end);
      this.buffer = new Uint8Array(2 ** Math.ceil(Math.log2(needed)));
      this.end = this.start;
      this.write(kept);
    }
    const at = this.end % this.buffer.length;
    const room = this.buffer.length - at;
    if (bytes.length <= room) this.buffer.set(bytes, at);
    else {
      this.buffer.set(bytes.subarray(0, room), at);
      this.buffer.set(bytes.subarray(room));
    }
    this.end += bytes.length;
  }

  /** Returns a copy of a range that is kept. */
  read(start: number, end: number): Uint8Array {
    const bytes = new Uint8Array(end - start);
    const at = start % this.buffer.length;
    const first = this.buffer.subarray(at, at + bytes.length);
    bytes.set(first);
    bytes.set(this.buffer.subarray(0, bytes.length - first.length), first.length);
    return bytes;
  }

  dropBefore(position: number): void {
    this.start = position;
  }
}
