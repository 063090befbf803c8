package leasehold

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"leasehold/internal/codec"
)

// metadata has the shape of the AWS SDK's middleware.Metadata.
type metadata struct{ values map[any]any }

type sdkOutput struct {
	ID             string
	ResultMetadata metadata
}

type entity struct {
	ID    int `gorm:"primarykey"`
	dirty bool
}

type protobufMessage struct {
	sizeCache        int32
	ID               int
	xxx_hidden_Cents int
}

// dated inherits MarshalJSON from time.Time, which omits Cents.
type dated struct {
	time.Time
	Cents int
}

// nullTime has its own methods, which restore Valid.
type nullTime struct {
	time.Time
	Valid bool
}

func (n *nullTime) UnmarshalJSON(text []byte) error {
	n.Valid = string(text) != "null"
	return n.Time.UnmarshalJSON(text)
}

type Gross struct{ Cents int }

type Net struct{ Cents int }

// ambiguous has two fields named Cents, and JSON omits both.
type ambiguous struct {
	Gross
	Net
}

var epoch = time.Unix(0, 0).UTC()

func TestAPayloadThatJSONOmitsIsRejected(t *testing.T) {
	t.Parallel()
	c, cents := open(t, "memory:"), 900
	type order struct{ ID, cents int }
	body, _ := io.Pipe()
	for _, payload := range []any{
		order{1, 900}, &order{1, 900}, append(make([]order, 2000), order{1, 900}), struct{ money }{money{9}},
		map[string]any{"a": []any{1, &money{9}}}, struct{ cents *int }{&cents}, struct{ cents any }{900},
		struct{ at time.Time }{epoch}, struct{ lines []int }{[]int{0}}, struct{ capture bool }{true}, *big.NewInt(9),
		bytes.NewBufferString("a"), io.NopCloser(strings.NewReader("a")), body, []string{"\xff"},
		dated{epoch, 900}, ambiguous{Gross: Gross{900}}, &protobufMessage{xxx_hidden_Cents: 900},
	} {
		_, err := Idempotent[int](background, c, "k", nil, Payload(payload))
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "Payload(body)") {
			t.Errorf("%T: got %v", payload, err)
		}
	}
}

func TestAPayloadThatJSONCoversKeepsItsHash(t *testing.T) {
	t.Parallel()
	type inner struct{ A int }
	type tagged struct {
		inner
		sync.Mutex
		cache int `json:"-"`
	}
	type command struct {
		Log   *slog.Logger
		log   *slog.Logger
		ctx   context.Context
		done  func()
		cache map[int]int
	}
	type Cycle struct{ *Cycle } // JSON skips the embedded field
	type ring struct{ next *ring }
	cycle, loop, locked := new(Cycle), new(ring), &tagged{inner: inner{1}, cache: 2}
	cycle.Cycle, loop.next = cycle, loop
	locked.Lock()
	ctx, cancel := context.WithTimeout(background, patience)
	defer cancel()
	for _, row := range []struct {
		payload any
		json    string
	}{
		{cycle, `{}`}, {loop, `{}`}, {nil, `null`}, {big.NewInt(9), `9`}, {writeOnly{9}, `{"c":9}`}, {locked, `{"A":1}`},
		{[]time.Time{epoch}, `["1970-01-01T00:00:00Z"]`}, {nullTime{epoch, true}, `"1970-01-01T00:00:00Z"`}, {http.NoBody, `{}`},
		{command{slog.Default(), slog.Default(), ctx, cancel, nil}, `{"Log":{}}`}, {entity{1, true}, `{"ID":1}`},
		{&protobufMessage{sizeCache: 2, ID: 1}, `{"ID":1}`}, {map[string]any{"a": map[int][]byte{1: {0}}}, `{"a":{"1":"AA=="}}`},
	} {
		equal(t, Payload(row.payload), Payload(row.json))
	}
}

// replayTwice runs work that returns value, and then replays it.
func replayTwice[T any](t *testing.T, c *Client, value T) (T, error) {
	t.Helper()
	key := Payload(fmt.Sprintf("%T %#v", &value, value)).value.(string)
	first, err := Idempotent(background, c, key, returning(value), long)
	want(t, err, nil)
	equal(t, fmt.Sprint(first), fmt.Sprint(value))
	return Idempotent[T](background, c, key, nil)
}

func expectNoReplay[T any](t *testing.T, c *Client, value T) {
	t.Helper()
	if replayed, err := replayTwice(t, c, value); !errors.Is(err, ErrNoResult) {
		t.Errorf("%#v was replayed as %#v with the error %v", value, replayed, err)
	}
}

func expectReplay[T any](t *testing.T, c *Client, value T) {
	t.Helper()
	replayed, err := replayTwice(t, c, value)
	want(t, err, nil)
	equal(t, string(codec.SortKeys(codec.Encode(replayed))), string(codec.SortKeys(codec.Encode(value))))
}

func TestAReplayThatWouldDifferIsNoResult(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	expectNoReplay(t, c, money{9})
	expectNoReplay(t, c, &struct{ Sum money }{money{9}})
	expectNoReplay(t, c, map[string]big.Int{"a": *big.NewInt(9)})
	expectNoReplay(t, c, []writeOnly{{9}})
	expectNoReplay(t, c, dated{epoch, 900})
	expectNoReplay(t, c, ambiguous{Gross{9}, Net{8}})
	expectNoReplay(t, c, "\xff")
	expectNoReplay[any](t, c, errors.New("declined"))
	expectNoReplay[any](t, c, map[int]string{1: "a"})
	expectNoReplay(t, c, map[string]any{"pdf": []byte("a")})
}

func TestAReplayHasTheSameExportedData(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	expectReplay(t, c, sdkOutput{"m-1", metadata{map[any]any{"request": 1}}})
	expectReplay(t, c, &entity{1, true})
	expectReplay(t, c, struct{ ID, attempts int }{1, 2})
	expectReplay(t, c, map[int][]byte{1: {0}})
	expectReplay(t, c, nullTime{time.Now(), true})
	expectReplay(t, c, sql.NullString{String: "a", Valid: true})
	expectReplay(t, c, struct{}{})
	expectReplay[*entity](t, c, nil)
	expectReplay(t, c, map[string]any{"at": time.Now(), "tags": []string{"a"}, "row": struct{ B, A float32 }{0.1, 2}})
}

func TestWorkThatReturnsUnfinishedWorkIsRejected(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	want(t, errOf(Idempotent[<-chan error](background, c, "k", nil)), ErrInvalid)
	want(t, errOf(Idempotent[func(yield func(int) bool)](background, c, "k", nil)), ErrInvalid)
	equal(t, check(Idempotent(background, c, "k", returning(1), long)), 1)
}
