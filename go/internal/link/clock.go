package link

import (
	"math"
	"time"
)

// An instant is a reading of a monotonic clock. All readings are above zero, so zero is in the past.
type instant = time.Duration

const never instant = math.MaxInt64

var processStart = time.Now()

func runtimeClock() instant { return time.Since(processStart) + time.Hour }

func milliseconds[Count int32 | int64](count Count) time.Duration {
	return time.Duration(count) * time.Millisecond
}
