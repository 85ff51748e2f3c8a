package values

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"uuid"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
)

// partBytes is the size of the parts in which a stored value is transferred, so that no server needs the whole value in memory.
const partBytes = 1 << 20

// Store uploads and downloads stored values.
type Store struct {
	// Client decides whether calls are repeated. All of them are safe to repeat.
	Client batonpb.ValueServiceClient
	// JobID is required from a worker: the job whose result refers to the uploaded values.
	JobID string
}

// upload returns the opaque value that refers to the content.
func (s Store) upload(ctx context.Context, content []byte) ([]byte, error) {
	id, index, hashes := uuid.NewV4().String(), int32(0), sha256.New()
	for part := range slices.Chunk(content, partBytes) {
		request := &batonpb.PutValuePartRequest{Id: id, Index: index, Data: part}
		if s.JobID != "" {
			request.JobId = &s.JobID
		}
		if _, err := s.Client.PutPart(ctx, request); err != nil {
			return nil, err
		}
		fmt.Fprintf(hashes, "%x", sha256.Sum256(part))
		index++
	}
	return fmt.Appendf(nil, `{"$baton":"stored:%s:%d:%x:::"}`, id, len(content), hashes.Sum(nil)), nil
}

func (s Store) download(ctx context.Context, id string, size int, hash string) ([]byte, error) {
	content, hashes := make([]byte, 0, size), sha256.New()
	for index := 0; index*partBytes < size && len(content) < size; index++ {
		part, err := s.Client.GetPart(ctx, &batonpb.GetValuePartRequest{Id: id, Index: int32(index)})
		if err != nil {
			return nil, err
		}
		content = append(content, part.Data...)
		fmt.Fprintf(hashes, "%x", sha256.Sum256(part.Data))
	}
	if len(content) != size || hex.EncodeToString(hashes.Sum(nil)) != hash {
		return nil, fault.New(fault.ValueUnreadable, "the stored value %s does not match its hash; restore it from a backup", id)
	}
	return content, nil
}
