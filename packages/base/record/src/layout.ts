// Field positions and attribute bits of the record batch header. The accessors are in header.ts.
// All numbers are big-endian. A test checks this table against the constants below.
//
//  byte  field                 type    meaning
//     0  baseOffset            int64   offset of the first record; stamped by the leader, outside the checksum
//     8  batchLength           int32   bytes after this field: the size of the batch minus 12
//    12  partitionLeaderEpoch  int32   epoch of the leader that appended it; stamped by the leader, outside the checksum
//    16  magic                 int8    2
//    17  crc                   uint32  CRC-32C of everything from byte 21 to the end
//    21  attributes            int16   bits 0-2 codec, 3 LogAppendTime, 4 transactional, 5 control, 6 delete horizon,
//                                      14 redriven
//    23  lastOffsetDelta       int32   last offset minus base offset; compaction preserves it
//    27  baseTimestamp         int64   base of the records' timestamp deltas; with bit 6 the delete horizon
//    35  maxTimestamp          int64   the latest timestamp; with bit 3 the time of the append, and every record's time
//    43  producerId            int64   -1 is none
//    51  producerEpoch         int16   -1 is none
//    53  baseSequence          int32   sequence of the first record, -1 is none
//    57  recordCount           int32   records after the header; 0 once compaction has emptied the batch
//    61  records               bytes   the records, or one compressed blob of them

export const baseOffsetAt = 0;
export const batchLengthAt = 8;
export const partitionLeaderEpochAt = 12;
export const magicAt = 16;
export const crcAt = 17;
export const attributesAt = 21;
export const lastOffsetDeltaAt = 23;
export const baseTimestampAt = 27;
export const maxTimestampAt = 35;
export const producerIdAt = 43;
export const producerEpochAt = 51;
export const baseSequenceAt = 53;
export const recordCountAt = 57;
export const recordsAt = 61;

/** Size of a batch's header, and of the smallest batch. */
export const batchHeaderBytes = 61;
/** The bytes of a batch that its `batchLength` field does not count: that field itself and `baseOffset`. */
export const batchLengthOffsetBytes = 12;
/** The byte position in a batch from which its checksum is computed, up to the batch's end. */
export const checksummedAt = 21;
/** The smallest record: seven fields of one byte. */
export const recordBytesMin = 7;
export const magicValue = 2;

/** The masks of the bits in a batch's `attributes` field. */
export const codecMask = 0x07;
export const logAppendTimeBit = 0x08;
export const transactionalBit = 0x10;
export const controlBit = 0x20;
export const deleteHorizonBit = 0x40;
/** Varve's own bit, far from those that Kafka would assign next. */
export const redrivenBit = 0x4000;
export const unknownAttributeBits = 0xbf80;

/** The value that a batch header has for an absent producer id, producer epoch, base sequence or timestamp. */
export const none = -1;
